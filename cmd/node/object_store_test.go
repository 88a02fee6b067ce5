package node

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

func TestUntieredForkRejectsConfigsThatNeedLocalHistory(t *testing.T) {
	t.Parallel()
	c := newColdTopic(t, startWithUnreliableStore(t))
	for config, want := range map[string]error{
		"cleanup.policy=compact":            kerr.InvalidConfig,
		"conditional.writes=key":            kerr.InvalidConfig,
		"remote.log.delete.on.disable=true": kerr.InvalidConfig,
		"segment.bytes=many":                kerr.InvalidConfig,
		"cleanup.policy=delete":             nil,
	} {
		key, value, _ := strings.Cut(config, "=")
		_, err := c.node.adminClient().Fork(c.ctx, admin.ForkTopic{Source: c.name, Name: "fork", ValidateOnly: true,
			Configs: map[string]string{"remote.storage.enable": "false", key: value}})
		if !errors.Is(err, want) {
			t.Errorf("a fork with %s: got %v, want %v", config, err, want)
		}
	}
}

func TestForkOfAnUntieredForkRejectsAConfigThatWouldDropItsHistory(t *testing.T) {
	t.Parallel()
	c := newColdTopic(t, startWithUnreliableStore(t))
	_, err := c.node.adminClient().Fork(c.ctx, admin.ForkTopic{Source: c.name, Name: "first",
		Configs: map[string]string{"remote.storage.enable": "false"}})
	c.check(err)
	for drops, want := range map[string]error{"true": kerr.InvalidConfig, "false": nil} {
		poll.Until(c, "the first fork to have leaders", func() bool {
			_, err = c.node.adminClient().Fork(c.ctx, admin.ForkTopic{Source: "first", Name: "second-" + drops,
				Configs: map[string]string{"remote.log.delete.on.disable": drops}})
			return !kerr.IsRetriable(err)
		})
		if !errors.Is(err, want) {
			t.Errorf("a fork with remote.log.delete.on.disable=%s: got %v, want %v", drops, err, want)
		}
	}
}

func TestStoreIsNotReplacedWhileAnUntieredForkHasObjects(t *testing.T) {
	t.Parallel()
	c := newColdTopic(t, startWithUnreliableStore(t))
	_, err := c.node.adminClient().Fork(c.ctx, admin.ForkTopic{Source: c.name, Name: "fork",
		Configs: map[string]string{"remote.storage.enable": "false"}})
	c.check(err)
	c.check(c.node.o.ObjectStore.Delete(c.ctx, c.node.Image().StorageID()+"/marker"))
	for _, topic := range []string{c.name, "fork"} {
		poll.Until(c, "a rejection for topic "+topic, func() bool {
			err := c.node.objects.Replace(c.ctx)
			if err == nil {
				t.Fatalf("got the store replaced, want it kept for topic %s", topic)
			}
			return strings.Contains(err.Error(), "since topic "+topic)
		})
		_, err := kadm.NewClient(c.kafka).DeleteTopic(c.ctx, topic)
		c.check(err)
	}
	poll.Until(c, "the replacement", func() bool { return c.node.objects.Replace(c.ctx) == nil })
	newColdTopic(t, c.node)
}

// readOnlyStore denies writes while denies is set.
type readOnlyStore struct {
	objects.Store
	denies atomic.Bool
}

func (s *readOnlyStore) Put(ctx context.Context, key string, parts ...[]byte) error {
	if s.denies.Load() {
		return fs.ErrPermission
	}
	return s.Store.Put(ctx, key, parts...)
}

func TestCheckOfTheStoreFailsWhileWritesAreDenied(t *testing.T) {
	t.Parallel()
	o, store := options(t, scratch.Dir(t)), &readOnlyStore{Store: objects.Directory(scratch.Dir(t))}
	o.ObjectStore, o.Static = store, map[string]string{"remote.log.gc.grace.ms": "1000"} // the collector writes its claims often
	n := start(t, o)
	for _, denies := range []bool{true, false} {
		store.denies.Store(denies)
		poll.NoError(t, func() error {
			return poll.Want(n.health.StoreFails() == denies, "the store is failing: got %t, want %t", !denies, denies)
		})
	}
}
