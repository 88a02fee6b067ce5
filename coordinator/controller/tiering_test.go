package controller

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

const tieringOn = "remote.storage.enable=true "

func roundAt(cluster metadatatest.Builder) *round {
	r := newLeadingCore("d").core.newRound()
	r.draft, r.recordsLeft, r.bytesLeft = cluster.Image().Draft(), maxRequestRecords, maxRequestBytes
	return r
}

// expectTopicConfigs checks that overrides are accepted if want is empty, and otherwise rejected with that text.
func expectTopicConfigs(t *testing.T, r *round, topic, pairs, want string) {
	t.Helper()
	overrides := map[string]string{}
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		overrides[key] = value
	}
	err := r.checkOverrides(msg.TopicResource, topic, overrides, overrides)
	if (err == nil) != (want == "") || err != nil && (!errors.Is(err, kerr.InvalidConfig) || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s with %q: got %v, want %q", topic, pairs, err, want)
	}
}

func TestTieringNeedsOneStoreOnAllLiveNodes(t *testing.T) {
	r := roundAt(metadatatest.New(t).Apply(metadata.NodeRegistered{Registration: msg.Registration{ID: 2, Directory: "b"}}))
	expectTopicConfigs(t, r, "t", tieringOn, "no node has reached one")
	r.decideKind(&msg.ReportStore{Storage: "first", Directory: "d"})
	r.decideKind(&msg.ReportStore{Storage: "second", Directory: "b"})
	expectTopicConfigs(t, r, "t", tieringOn, "node 2 has not found it")
	r.decideKind(&msg.ReportStore{Storage: "first", Directory: "b"})
	expectTopicConfigs(t, r, "t", tieringOn, "")
}

func TestTieringConfigsFollowKafkasRules(t *testing.T) {
	r := roundAt(metadatatest.New(t).Topic("tiered", msg.TopicID{7}, 1).Apply(metadata.StoreVerified{Storage: "s", Directory: "d"},
		metadata.SetConfig(msg.TopicResource, "tiered", configs.RemoteStorage, "TRUE")))
	for pairs, want := range map[string]string{
		"retention.ms=5 local.retention.ms=5":               "",
		"retention.ms=-1 local.retention.ms=-1":             "",
		"local.retention.bytes=1":                           "",
		"remote.log.copy.disable=true":                      "",
		"retention.ms=5 local.retention.ms=6":               "invalid local.retention.ms",
		"local.retention.ms=-1":                             "invalid local.retention.ms",
		"retention.bytes=5 local.retention.bytes=6":         "invalid local.retention.bytes",
		"remote.log.copy.disable=true local.retention.ms=1": "with remote.log.copy.disable",
		"cleanup.policy=compact,delete":                     "compaction",
		"conditional.writes=key accept.stored.batches=true": "reads all keys",
		"troupe.delay.target=other":                         "staging topic",
	} {
		expectTopicConfigs(t, r, "new", tieringOn+pairs, want)
		expectTopicConfigs(t, r, "tiered", tieringOn+pairs, want)
		expectTopicConfigs(t, r, "untiered", pairs, "") // as in releases without tiered storage
	}
	expectTopicConfigs(t, r, msg.SchemasTopic, tieringOn, "the nodes read themselves")
	expectTopicConfigs(t, r, msg.OffsetsTopic, tieringOn, "the nodes read themselves")
	expectTopicConfigs(t, r, "tiered", "", "turning off")
	expectTopicConfigs(t, r, "tiered", "remote.storage.enable=false", "turning off")
	expectTopicConfigs(t, r, "tiered", "remote.log.delete.on.disable=true", "")
}

func TestRestorePointsNeedAStore(t *testing.T) {
	expectTopicConfigs(t, roundAt(metadatatest.New(t)), msg.SchemasTopic, configs.PointsExclude+"=true", "the other topics need")
	on := map[string]string{configs.PointsEnable: "true"}
	err := roundAt(metadatatest.New(t)).checkOverrides(msg.BrokerResource, "", on, on)
	if want := configs.PointsEnable + " needs an object store"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
