package importer

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

var tieringConfigs = []string{
	configs.RemoteStorage, configs.DeleteOnDisable, "remote.log.copy.disable", "local.retention.ms", "local.retention.bytes",
}

func isTiered(topic map[string]kadm.Config) bool {
	return valueOf(topic[configs.RemoteStorage]) == "true"
}

// whyNoTiering returns why copies can't become tiered here, or "". It asks only if one has to.
func (i *Importer) whyNoTiering(ctx context.Context, from, to *clusterView) (string, error) {
	for name, topic := range from.configs {
		if isTiered(topic) && !isTiered(to.configs[i.here(name)]) {
			return kafkaclient.WhyNoTiering(ctx, i.target, msg.ProbedTopic, i.ReplicationFactor)
		}
	}
	return "", nil
}

// keepTiering removes the wanted configs that this cluster would reject, or that would delete the copy's objects.
func (p *plan) keepTiering(t *topicConfigs, wanted map[string]kadm.Config) {
	switch there, here := isTiered(t.from), isTiered(t.to); {
	case there && !here && t.noTiering != "":
		p.lose(configs.RemoteStorage, "true", t.noTiering)
		delete(wanted, configs.RemoteStorage)
	case here && !there:
		for _, key := range tieringConfigs {
			delete(wanted, key)
		}
	}
}
