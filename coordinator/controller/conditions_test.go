package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestConditionalWritesNeedATopicOfClients(t *testing.T) {
	for _, c := range []struct {
		topic, mode string
		want        int16
	}{
		{"t", "key", 0},
		{msg.OffsetsTopic, "none", 0},
		{msg.OffsetsTopic, " partition", kerr.InvalidConfig.Code},
		{msg.OffsetsTopic, "key", kerr.InvalidConfig.Code},
		{msg.SchemasTopic, "key", kerr.InvalidConfig.Code},
	} {
		r := roundAt(metadatatest.New(t))
		configs := map[string]string{msg.ConditionsConfig: c.mode}
		if err := r.checkOverrides(msg.TopicResource, c.topic, configs, configs); msg.Code(err) != c.want {
			t.Errorf("%+v: got %v, want code %d", c, err, c.want)
		}
	}
}

// keyRules returns a topic's own misplaced.keys and retention.ms.
func keyRules(overrides map[string]string) string {
	return overrides[msg.MisplacedKeysConfig] + "," + overrides["retention.ms"]
}

func parsePairs(pairs string) map[string]*string {
	all := map[string]*string{}
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		all[key] = &value
	}
	return all
}

func clusterWithTopic(cluster metadatatest.Builder, pairs string) metadatatest.Builder {
	cluster.Topic("t", msg.TopicID{1}, 1)
	for key, value := range parsePairs(pairs) {
		cluster.Apply(metadata.SetConfig(msg.TopicResource, "t", key, *value))
	}
	return cluster
}

const keyIndex = msg.ConditionsConfig + "=key "

func TestANewKeyIndexRejectsMisplacedKeysAndKeepsItsKeys(t *testing.T) {
	for _, c := range []struct {
		pairs  string
		isFork bool
		want   string
	}{
		{pairs: keyIndex, want: "reject,-1"},
		{pairs: keyIndex + "misplaced.keys=warn retention.ms=5", want: "warn,5"},
		{pairs: keyIndex + "accept.stored.batches=true", want: ",-1"},
		{pairs: keyIndex, isFork: true, want: ",-1"},
		{pairs: msg.ConditionsConfig + "=partition", want: ","},
	} {
		q := &msg.NewTopic{Name: "t", Configs: parsePairs(c.pairs)}
		if c.isFork {
			q.Prepared = &msg.PreparedTopic{}
		}
		if got, err := roundAt(metadatatest.New(t)).newTopicConfigs(q); err != nil || keyRules(got) != c.want {
			t.Errorf("%+v: got %q and %v, want %q", c, keyRules(got), err, c.want)
		}
	}
}

func TestAChangeLeavesAKeyIndexWithItsRules(t *testing.T) {
	for _, c := range []struct {
		before, set string
		replaces    bool
		want        string
	}{
		{set: keyIndex, want: "reject,-1"},
		{before: "retention.ms=5", set: keyIndex + "misplaced.keys=ignore", want: "ignore,5"},
		{before: keyIndex, set: "segment.ms=100000", want: ","},
		{before: keyIndex + "misplaced.keys=reject retention.ms=-1", set: keyIndex, replaces: true, want: "reject,-1"},
	} {
		r := roundAt(clusterWithTopic(metadatatest.New(t), c.before))
		a := &msg.AlteredResource{Type: msg.TopicResource, Name: "t", Replace: c.replaces}
		for key, value := range parsePairs(c.set) {
			a.Ops = append(a.Ops, msg.ConfigOp{Kind: msg.ConfigSet, Name: key, Value: value})
		}
		err := r.alterResource(a, "", false)
		if got := keyRules(r.image().Overrides(msg.TopicResource, "t")); err != nil || got != c.want {
			t.Errorf("%+v: got %q and %v, want %q", c, got, err, c.want)
		}
	}
}

func TestAnUpgradeTakesOnlyARetentionThatNobodyHasSetFromAKeyIndex(t *testing.T) {
	for _, c := range []struct{ topic, cluster, want string }{
		{topic: keyIndex, want: ",-1"},
		{topic: keyIndex + "retention.ms=5", want: ",5"},
		{topic: keyIndex, cluster: "log.retention.ms=5", want: ","},
		{want: ","},
	} {
		cluster := clusterWithTopic(metadatatest.AtLevel(t, metadata.LastingKeysLevel-1), c.topic)
		for _, n := range cluster.Image().Nodes() {
			upgraded := n.Registration
			upgraded.MaxLevel = metadata.FeatureLevel
			cluster.Apply(metadata.NodeRegistered{Registration: upgraded})
		}
		for key, value := range parsePairs(c.cluster) {
			cluster.Apply(metadata.SetConfig(msg.BrokerResource, "", key, *value))
		}
		r := roundAt(cluster)
		r.core.raiseLevel(r)
		if got := keyRules(r.image().Overrides(msg.TopicResource, "t")); got != c.want || r.image().Level() != metadata.FeatureLevel {
			t.Errorf("%+v: got %q at level %d, want %q at the latest", c, got, r.image().Level(), c.want)
		}
	}
}
