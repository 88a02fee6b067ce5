package importer

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// describedConfigs returns the configs of a topic in Troupe. KEY=VALUE is its own, and KEY~VALUE a default of its cluster.
func describedConfigs(text string) map[string]kadm.Config {
	all := map[string]kadm.Config{}
	const defaults = "accept.stored.batches~false cleanup.policy~delete min.insync.replicas~1 retention.ms~9 retention.bytes~-1 " +
		"delete.retention.ms~5 message.timestamp.type~CreateTime validate.compressed.records~true "
	for config := range strings.FieldsSeq(defaults + text) {
		n := strings.IndexAny(config, "=~")
		c := kadm.Config{Key: config[:n], Value: new(config[n+1:])}
		if config[n] == '=' {
			c.Source = kmsg.ConfigSourceDynamicTopicConfig
		}
		all[c.Key] = c
	}
	return all
}

func TestConfigsOfACopy(t *testing.T) {
	const pinned = "cleanup.policy=delete "
	for name, c := range map[string]struct {
		from, to, noDelays string
		reversed           bool
		sourceReplicas     int
		want               string
		lost               int
	}{
		"compaction depends on no default": {want: pinned},
		"nor does the life of tombstones": {from: "cleanup.policy~compact", to: "cleanup.policy~compact",
			want: "cleanup.policy=compact delete.retention.ms=5"},
		"min.insync.replicas follows": {to: pinned + "min.insync.replicas=2", sourceReplicas: 3, want: "min.insync.replicas=1"},
		"but not back from a smaller cluster": {from: "min.insync.replicas=1", to: pinned + "min.insync.replicas~2", reversed: true,
			sourceReplicas: 1, lost: 1},
		"nor from one that has grown": {to: pinned + "min.insync.replicas=2", reversed: true, sourceReplicas: 3, lost: 1},
		"unless it was lowered there": {from: "min.insync.replicas=1", to: pinned + "min.insync.replicas=2", reversed: true,
			sourceReplicas: 3, want: "min.insync.replicas=1"},
		"a staging topic gets no retention": {from: "troupe.delay.target=t retention.ms~3", to: "retention.ms=3",
			want: "retention.ms=-1 troupe.delay.target=t"},
		"nor does one without its delay configs": {from: "troupe.delay.target=t", noDelays: "prefix", lost: 1,
			want: pinned + "message.timestamp.type=LogAppendTime retention.ms=-1"},
		"a removed delay config goes":  {to: pinned + "troupe.delay.source=s leader.racks=a link.name=dr", want: "-troupe.delay.source"},
		"one that is not copied stays": {to: pinned + "troupe.delay.source=s", noDelays: "prefix"},
	} {
		from, to := describedConfigs(c.from), describedConfigs(c.to)
		p := plan{policy: policyOf(from, to)}
		p.from.Partitions = kadm.PartitionDetails{0: {Replicas: make([]int32, c.sourceReplicas)}}
		p.compareConfigs(topicConfigs{from: from, to: to, defaults: describedConfigs(""), replicas: 3, noDelays: c.noDelays,
			reversed: c.reversed})
		var got []string
		for _, change := range p.changes {
			if change.Op == kadm.DeleteConfig {
				got = append(got, "-"+change.Name)
			} else {
				got = append(got, change.Name+"="+*change.Value)
			}
		}
		if !slices.Equal(got, strings.Fields(c.want)) || len(p.lost) != c.lost {
			t.Errorf("%s: got the changes %v and lost %q, want [%s] and %d lost", name, got, p.lost, c.want, c.lost)
		}
	}
}
