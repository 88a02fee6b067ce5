package importer

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// noteEnds stores where the imported records end, so that a fork at a later point needs no confirmation. It ignores failures, as in a
// cluster of an earlier release: without the ends, every fork of the past needs one.
func (e *ending) noteEnds(ctx context.Context, topics []topic) {
	for some := range slices.Chunk(topics, 200) {
		q := kmsg.NewPtrIncrementalAlterConfigsRequest()
		for _, t := range some {
			var ends []int64
			for _, p := range t.partitions {
				ends = append(ends, e.ends[p.place()])
			}
			q.Resources = append(q.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.name,
				Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
					{Name: msg.ImportEndsConfig, Value: new(configs.FormatImportEnds(ends))}}})
		}
		_, _ = q.RequestWith(ctx, e.importer.Target)
	}
}
