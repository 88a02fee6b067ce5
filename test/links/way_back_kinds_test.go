//go:build e2e

package links

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/kinds"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// returningKind is how a moved application changes a kind of state, and what must become of that on its way back.
type returningKind struct {
	change func(old, here secureSite)
	// named is a part of the preview. carried checks the source afterwards.
	named   string
	carried func(old secureSite) error
}

// movedTopics belong to the application, as do the groups clerks, forgetful and workers.
var movedTopics = []string{orders, "dropped", "purged", "unique", "keyed", "due", "reminded", "staged", "typed", "jobs"}

func hasValues(topic string, want ...string) func(secureSite) error {
	return func(s secureSite) error { return equal("the values of "+topic, valuesOf(s.read(topic)), want) }
}

func (s secureSite) setConfig(topic, name, value string) { check(s.t, s.alter(topic, name, value)) }

func (s secureSite) postOnce() {
	status, response := s.request(http.MethodPost, "/events/unique", "1", "Idempotency-Key", "once")
	check(s.t, equal("the status of "+response, status/100, 2))
}

var returningKinds = map[*kinds.Kind]returningKind{
	kinds.Records: {
		change: func(old, here secureSite) {
			here.produce(orders, "c")
			old.deleteBefore("purged", 1)
		},
		named:   `group "forgetful" loses unread records that the source has deleted`,
		carried: hasValues(orders, "a", "b", "c")},
	kinds.Topics: {
		change: func(_, here secureSite) { here.create("created", 1) },
		named:  "stay here even if the application writes them: created"},
	kinds.DeletedTopics: {
		change: func(_, here secureSite) { here.deleteTopic("dropped") },
		named:  "topic dropped was deleted in one of the clusters"},
	kinds.LogStarts: {
		change: func(_, here secureSite) { here.deleteBefore(orders, 1) },
		named:  "the source still has records that were deleted here, in orders"},
	kinds.TopicConfigs: {
		change: func(_, here secureSite) { here.setConfig(orders, "max.message.bytes", "900000") },
		named:  "orders has max.message.bytes=900000 here"},
	kinds.Indexes: {
		change: func(_, here secureSite) {
			here.postOnce()
			here.produce("keyed", "a")
		},
		named: "set conditional.writes=partition in the source",
		carried: func(old secureSite) error {
			old.postOnce()
			old.setConfig("keyed", "conditional.writes", "key")
			poll.NoError(old.t, func() error {
				status, response := old.request(http.MethodPost, "/events/keyed?key=a", "1", "Troupe-If-Key-Absent", "true")
				return equal("the conflict in "+fmt.Sprint(status, response), strings.Contains(response, "current_offset"), true)
			})
			return hasValues("unique", "1")(old)
		}},
	kinds.Delays: {
		change: func(_, here secureSite) {
			here.create("later", 1, "troupe.delay.target=due")
			here.setConfig("due", "troupe.delay.source", "later")
			for _, topic := range []string{"due", "reminded"} {
				poll.NoError(here.t, func() error { return here.post("/events/"+topic+"?delay_ms=86400000", "tomorrow") })
			}
		},
		named: "delayed records are pending in later",
		carried: func(old secureSite) error {
			pending := old.get("/topics/reminded/delayed")
			return equal("one record is in "+pending, strings.Contains(pending, `"pending":1`), true)
		}},
	kinds.Schemas: {
		change: func(_, here secureSite) { evolve(here, 0, 0) },
		named:  "records of typed use schemas that were registered only here"},
	kinds.Offsets: {
		change:  func(_, here secureSite) { here.commit("clerks", orders, 2) },
		carried: func(old secureSite) error { return old.hasCommitted("clerks", orders, 2) }},
	kinds.DeletedOffsets: {
		change: func(_, here secureSite) {
			deleted, err := anygroup.DeleteOffsets(here.ctx(), here.admin, "forgetful", kadm.TopicsSet{orders: {0: {}}})
			check(here.t, errors.Join(err, deleted.Error()))
		},
		named: `group "forgetful" lacks offsets in orders here`},
	kinds.GroupConfigs: {
		change: func(_, here secureSite) {
			here.configureGroup("clerks", map[string]string{"consumer.session.timeout.ms": "50000"})
		},
		named: `group configs consumer.session.timeout.ms of group "clerks"`},
	kinds.Queues: {
		change: func(_, here secureSite) { here.startJobsAt("workers", 1) },
		carried: func(old secureSite) error {
			return equal("the first job", old.take("workers", "jobs")[0].Offset, 1)
		}},
	kinds.Jobs: {
		change: func(_, here secureSite) { here.startJobsAt("staying", 0) },
		named:  `share group "staying" continues at its start offsets`},
	kinds.ACLs: {
		change: func(_, here secureSite) {
			here.grant(kadm.NewACLs().Allow("User:ann").Topics(orders).Operations(kadm.OpWrite))
			here.grant(kadm.NewACLs().Allow("User:ann").Topics("input").Operations(kadm.OpRead))
		},
		named: `to read literal topic "input"`},
	kinds.Quotas: {
		change: func(_, here secureSite) { replaceQuota(here, 0, 0) },
		named:  `quotas producer_byte_rate of user "ann"`},
	kinds.Users: {
		change: func(_, here secureSite) { here.setPassword("bob", "password") },
		named:  "bob (create them in the source"},
	kinds.Tokens: {
		change: func(_, here secureSite) {
			here.setPassword("alice", "password")
			_, err := here.admin.CreateDelegationToken(here.ctx(), kadm.CreateDelegationToken{
				Owner: &kadm.Principal{Type: "User", Name: "alice"}})
			check(here.t, err)
		},
		named: "delegation tokens of alice"},
	kinds.Producers: {
		change: func(_, here secureSite) {
			here.transact("jobs", "c", kgo.TryCommit)
			here.awaitValue("jobs", "c")
		},
		named: "transactional ids jobs-c"},
	kinds.Members: {named: `group "clerks" has members in this cluster`},
	kinds.BrokerConfigs: {
		change: func(_, here secureSite) {
			altered, err := here.admin.AlterBrokerConfigs(here.ctx(), []kadm.AlterConfig{{Name: "max.connections", Value: new("9000")}})
			check(here.t, errors.Join(err, altered[0].Err))
		},
		named: "broker configs max.connections"},
	kinds.Placement: {
		change: func(_, here secureSite) { here.setConfig(orders, "leader.racks", "a") },
		named:  "orders has leader.racks=a here"},
	kinds.Cluster: {named: "rewind here, and follow the source again"},
}

func (s secureSite) startJobsAt(group string, offset int) {
	poll.NoError(s.t, func() error { return overview.SetShareStarts(s.ctx(), s.admin, group, offsetIn("jobs", offset, "")) })
}

func TestEveryKindHasItsCheckOfTheWayBack(t *testing.T) {
	for _, k := range kinds.All {
		r, extent := returningKinds[k], k.In(kinds.WayBack).Extent
		if got, want := fmt.Sprint(r.carried != nil, r.named != ""), fmt.Sprint(extent != kinds.None, extent != kinds.Whole); got != want {
			t.Errorf("%s: got %s for whether it is checked in the source and in the preview, want %s", k.Name, got, want)
		}
	}
}

func TestWayBackCarriesOrNamesEveryKind(t *testing.T) {
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"),
		cluster.Racks("a"), cluster.Set("delegation.token.secret.key", "the-secret-of-all-tokens"))
	old, here := visitSecurely(t, p.East), visitSecurely(t, p.West)
	configs := map[string][]string{"unique": {"message.id.window.ms=3600000"}, "keyed": {"conditional.writes=key"},
		"reminded": {"troupe.delay.source=staged"}, "staged": {"troupe.delay.target=reminded"}}
	for _, topic := range movedTopics {
		old.create(topic, 1, configs[topic]...)
	}
	for _, topic := range []string{orders, "purged", "jobs"} {
		old.produce(topic, "a", "b")
	}
	old.commit("clerks", orders, 0)
	old.commit("forgetful", orders, 0)
	old.commit("forgetful", "purged", 0)
	old.startJobsAt("workers", 0)
	m, login := migration{t, old.site, here.site}, old.properties("PLAIN", "admin", adminPassword)
	here.link("create", "old", "--from", old.kafka, "--from-config", login)
	here.awaitFollowing("old", movedTopics...)
	m.run("move shop --topic * --group clerks --group forgetful --group workers --from-config " + login)
	for _, k := range kinds.All {
		if change := returningKinds[k].change; change != nil {
			change(old, here)
		}
	}

	back := "back shop --from-config " + login
	member := here.connect(kgo.ConsumerGroup("clerks"), kgo.ConsumeTopics(orders), kgo.DisableAutoCommit())
	check(t, member.PollFetches(here.ctx()).Err())
	preview := m.try(back + " --yes")
	contains(t, preview, "exit status 1")
	member.Close()
	old.setConfig("keyed", "conditional.writes", "partition")
	preview += m.try(back + " --dry-run --force")
	m.run(back + " --yes --force")
	for _, k := range kinds.All {
		r := returningKinds[k]
		if !strings.Contains(preview, r.named) {
			t.Errorf("%s: got the preview\n%s\nwant %q in it", k.Name, preview, r.named)
		}
		if r.carried != nil {
			if err := r.carried(old); err != nil {
				t.Errorf("%s: %v", k.Name, err)
			}
		}
	}
}
