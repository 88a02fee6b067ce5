//go:build e2e

package streams

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// permission is a part of the table in docs/reference/permissions.md. The resource is a topic unless it is one of the constants.
type permission struct {
	resource  string
	operation kadm.ACLOperation
	// named is what the error has to name without it. It is "" if the application runs nevertheless.
	named string
}

const internalTopics, group, transactionalIDs = "internal topics", "group", "transactional ids"

const internalNames = "-changelog|-repartition|-state-offsets"

var permissions = []permission{
	{"in", kadm.OpRead, ".in"}, {"global", kadm.OpRead, ".global"}, {"out", kadm.OpWrite, ".out"},
	{internalTopics, kadm.OpCreate, internalNames}, {internalTopics, kadm.OpRead, internalNames},
	{internalTopics, kadm.OpWrite, internalNames}, {internalTopics, kadm.OpDelete, ""},
	{internalTopics, kadm.OpDescribeConfigs, ""}, {group, kadm.OpRead, "GROUP"}, {group, kadm.OpDelete, ""},
	{transactionalIDs, kadm.OpWrite, "TRANSACTIONAL_ID"},
}

// dueTimes is a permission that only an application needs whose results have due times, and that no user has.
var dueTimes = permission{"out", kadm.OpDescribeConfigs, "due time.*DescribeConfigs"}

// rule gives the permission to the user with the application's name.
func (p permission) rule(app string) *kadm.ACLBuilder {
	rule := kadm.NewACLs().Operations(p.operation).Allow("User:" + app).AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral)
	switch p.resource {
	case internalTopics:
		return rule.Topics(app + "-").ResourcePatternType(kadm.ACLPatternPrefixed)
	case transactionalIDs:
		return rule.TransactionalIDs(app + "-").ResourcePatternType(kadm.ACLPatternPrefixed)
	case group:
		return rule.Groups(app)
	}
	return rule.Topics(app + "." + p.resource)
}

type texts = *streams.Context[string, string, string]

var postpone = streams.Processor[string, string, string, string]{
	OnRecord: func(_ context.Context, p texts, r streams.Record[string, string]) error {
		r.Headers = []client.Header{{Key: "troupe-delay-ms", Value: []byte("60000")}}
		return p.Emit(r)
	},
}

func translator(app string, delays bool) *streams.Topology {
	t := streams.NewTopology(app)
	translated := streams.Lookup(streams.From(t, text(app+".in")), streams.Global(t, "global", text(app+".global")),
		func(key, _ string) string { return key }, func(_ context.Context, _, _, word string) (string, error) { return word, nil })
	byWord := streams.Rekey(translated.WithValues(serde.String()), "by-word", serde.String(), func(_, word string) string { return word })
	counts := sprint(streams.Count(byWord, "n").Updates())
	if delays {
		counts = streams.Process(counts, "postpone", postpone)
	}
	counts.To(text(app + ".out"))
	return t
}

func TestDocumentedPermissionsSufficeAndAMissingOneIsNamed(t *testing.T) {
	long.Test(t)
	t.Parallel()
	cases, users := append([]permission{{resource: "nothing"}, dueTimes}, permissions...), map[string]string{"admin": "secret"}
	for protocol := range protocols {
		for n := range cases {
			users[fmt.Sprint(protocol, n)] = "secret"
		}
	}
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.LogLevel("error"), cluster.Users(users), cluster.SuperUsers("admin"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"))
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLSConfig()),
		kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism()))
	must(t, err)
	t.Cleanup(cl.Close)
	for protocol, urlOf := range protocols {
		for n, missing := range cases {
			t.Run(fmt.Sprint(protocol, " without ", missing.resource, " ", missing.operation), func(t *testing.T) {
				t.Parallel()
				app := fmt.Sprint(protocol, n)
				for _, p := range permissions {
					if p != missing {
						created, err := kadm.NewClient(cl).CreateACLs(t.Context(), p.rule(app))
						must(t, err)
						must(t, created[0].Err)
					}
				}
				connect := func(user string) client.Client {
					connected, err := client.Connect(t.Context(), urlOf(c), client.WithTLS(c.TLSConfig()),
						client.WithPassword(user, "secret"), client.WithTimeout(2*time.Minute), logOf(user))
					must(t, err)
					t.Cleanup(func() { _ = connected.Close() })
					return connected
				}
				runWithout(t, missing, app, connect("admin"), connect(app))
			})
		}
	}
}

func runWithout(t *testing.T, missing permission, app string, admin, user client.Client) {
	for _, topic := range []string{".out", ".global", ".in"} {
		must(t, admin.Admin().CreateTopic(t.Context(), app+topic, client.TopicConfig{Partitions: 1}))
	}
	for _, topic := range []string{".global", ".in"} {
		_, err := admin.Publisher().Publish(t.Context(), client.Message{Topic: app + topic, Key: []byte("eins"), Value: []byte("one")})
		must(t, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	ended := make(chan error, 1)
	go func() { defer cancel(); ended <- streams.New(user, translator(app, missing == dueTimes)).Run(ctx) }()
	if missing.named != "" {
		err := <-ended
		text := fmt.Sprint(err)
		if !strings.Contains(text, "AUTHORIZATION_FAILED") || !regexp.MustCompile(missing.named).MatchString(text) {
			t.Errorf("got %v, want a failed authorization with %q", err, missing.named)
		}
		return
	}
	err := results{app + ".out: one=1": 1}.await(ctx, admin, app+".out")
	cancel()
	must(t, errors.Join(err, <-ended))
	poll.Until(t, "an empty group", func() bool { // on a busy machine, it may have a member that the instance has given up
		err = streams.Reset(t.Context(), user, translator(app, false))
		return !errors.Is(err, client.ErrGroupNotEmpty)
	})
	if (err != nil) != (missing.operation == kadm.OpDelete) {
		t.Errorf("resetting: got %v, want an error only without Delete", err)
	}
}
