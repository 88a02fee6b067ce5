package cluster

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestNodeWithADirectoryOfItsOwnKeepsTopicsFromBeingTiered(t *testing.T) {
	t.Parallel()
	c := Start(t, Nodes(1), Direct(), Tiered())
	n, own := c.unusedNode(), t.TempDir()
	n.spec.ObjectStore = own
	n.Start()
	a := c.kafkaAdmin()
	defer a.Close()
	poll.Until(t, "a rejection that names node 2", func() bool {
		reason, _ := kafkaclient.WhyNoTiering(t.Context(), a, "orders", 1)
		return strings.Contains(reason, "node 2 has not found it")
	})
	if files, err := os.ReadDir(own); err != nil || len(files) > 0 {
		t.Errorf("got %v, %v in the wrong store, want nothing", files, err)
	}
	if err := errors.Join(os.Remove(own), os.Symlink(c.ObjectStore(), own)); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "tiering, once the store is shared", func() bool {
		reason, err := kafkaclient.WhyNoTiering(t.Context(), a, "orders", 1)
		return reason == "" && err == nil
	})
}

func TestLinkTiersWhereItCanAndNeverTurnsThatOff(t *testing.T) {
	long.Test(t)
	t.Parallel()
	p := StartPair(t, Nodes(1), Tiered())
	west := p.West.Node(1)
	west.Kill()
	west.Wipe()
	west.spec.ObjectStore = ""
	west.Start()
	source, target := p.East.kafkaAdmin(), p.West.kafkaAdmin()
	defer source.Close()
	defer target.Close()
	expect := func(key, want string) {
		t.Helper()
		poll.Until(t, "a copy with "+key+"="+want, func() bool {
			all, _ := kafkaclient.ConfigsOfTopic(t.Context(), target, "orders")
			return all[key].Value != nil && *all[key].Value == want
		})
	}
	const enable = "remote.storage.enable"
	poll.Until(t, "a tiered topic", func() bool {
		_, err := source.CreateTopic(t.Context(), 1, 1, map[string]*string{enable: new("true")}, "orders")
		return err == nil || errors.Is(err, kerr.TopicAlreadyExists)
	})
	p.Link()
	expect(enable, "false")

	west.Kill()
	west.spec.ObjectStore = p.West.ObjectStore()
	west.Start()
	expect(enable, "true")

	poll.Until(t, "the end of tiering in the source", func() bool {
		altered, err := source.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: enable, Value: new("false")},
			{Name: "remote.log.delete.on.disable", Value: new("true")}, {Name: "retention.ms", Value: new("5000")}}, "orders")
		return err == nil && altered[0].Err == nil
	})
	expect("retention.ms", "5000")
	expect(enable, "true")
}
