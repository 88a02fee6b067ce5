package link

import (
	"context"
	"fmt"
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
)

// A failover records where the copies ended. The source may return without its last records, as from a disk's snapshot or with
// write.caching, and give their offsets to others. So these offsets count as shared only after the records before them were compared.

// confirmShared lowers the offsets in shared, by topic of the source, to where both clusters have the same records. It replaces the slices.
func (m *Manager) confirmShared(ctx context.Context, link msg.ClusterLink, shared map[string][]int64) error {
	if len(shared) == 0 {
		return nil
	}
	for name, offsets := range shared {
		shared[name] = slices.Clone(offsets)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout) // a command waits for the step
	defer cancel()
	link.Topics, link.Settings.BytesPerSecond = nil, 0
	i, closeAll, err := m.newImporter(ctx, &link, zerolog.Nop())
	if err != nil {
		return err
	}
	defer closeAll()
	return i.ConfirmShared(ctx, shared)
}

// dropDiverged removes the closed topics from shared that differ from the other cluster before these offsets. A failure is only a warning,
// since the reverse link compares the logs again before it writes.
func (c *change) dropDiverged(ctx context.Context, closed []linkapi.Point, shared map[string][]int64) {
	confirmed := map[string][]int64{}
	for _, p := range closed {
		confirmed[p.Topic] = shared[p.Topic]
	}
	if err := c.m.confirmShared(ctx, c.link, confirmed); err != nil {
		c.out.Warnings = append(c.out.Warnings, fmt.Sprintf("not all records before the failover were compared; if the former source "+
			"has others, `troupe link status` there shows their topic as failed: %v", err))
	}
	for name, offsets := range confirmed {
		if !slices.Equal(offsets, shared[name]) {
			delete(shared, name)
		}
	}
}
