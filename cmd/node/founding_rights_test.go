package node

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/poll"
)

// withLogin adds a listener with logins, and two users for it.
func withLogin(o *Options) {
	o.Kafka = append(o.Kafka, Listener{Name: "SASL_PLAINTEXT", Bind: "127.0.0.1:0"})
	o.Static = map[string]string{
		"sasl.jaas.config": `PlainLoginModule required user_admin="a" user_ann="b";`, "super.users": "User:admin",
	}
}

func as(t *testing.T, n *Node, user, password string) *kadm.Client {
	return kadm.NewClient(client(t, n, kgo.SeedBrokers(n.KafkaAddrs()["SASL_PLAINTEXT"]),
		kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism())))
}

func TestNewClusterWithLoginsEnforcesRights(t *testing.T) {
	o := options(t, t.TempDir())
	withLogin(&o)
	n := start(t, o)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	ann, admin := as(t, n, "ann", "b"), as(t, n, "admin", "a")
	if got, err := ann.CreateTopic(ctx, 1, 1, nil, "orders"); err == nil || got.Err != kerr.TopicAuthorizationFailed {
		t.Errorf("ann creates a topic: got %v, %v; want TOPIC_AUTHORIZATION_FAILED", got.Err, err)
	}
	if _, err := admin.CreateTopic(ctx, 1, 1, nil, "orders"); err != nil {
		t.Errorf("a super user creates a topic: %v", err)
	}
	rule := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpDescribe).Allow("User:ann").
		AllowHosts()
	if _, err := admin.CreateACLs(ctx, rule); err != nil {
		t.Fatal(err)
	}
	if got, err := ann.ListTopics(ctx); err != nil || !got.Has("orders") {
		t.Errorf("ann may describe the topic and sees %v, %v", got.Names(), err)
	}
}

func TestExistingClusterKeepsItsRightsOff(t *testing.T) {
	o := options(t, t.TempDir())
	stop(t, start(t, o))
	withLogin(&o)
	if got := start(t, o).authority.Mode(); got != auth.Off {
		t.Errorf("with logins since the second start: rights are %s, want off", got)
	}
}

func TestSuperUsersAreTheWayBackAfterLockOut(t *testing.T) {
	o := options(t, t.TempDir())
	withLogin(&o)
	delete(o.Static, "super.users")
	n := start(t, o)
	if !n.authority.LocksOut() {
		t.Error("a new cluster with logins, without rules and super users is not reported as locked")
	}
	got, err := as(t, n, "admin", "a").CreateTopic(t.Context(), 1, 1, nil, "orders")
	if err == nil || got.Err != kerr.TopicAuthorizationFailed {
		t.Errorf("admin creates a topic while nobody has rights: got %v, %v; want TOPIC_AUTHORIZATION_FAILED", got.Err, err)
	}
	stop(t, n)

	o.Static["super.users"] = "User:admin"
	n = start(t, o)
	rule := kadm.NewACLs().Topics("orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpCreate).Allow("User:ann").
		AllowHosts()
	if made, err := as(t, n, "admin", "a").CreateACLs(t.Context(), rule); err != nil || made[0].Err != nil {
		t.Fatalf("a super user since the restart creates a rule: %+v, %v", made, err)
	}
	ann := as(t, n, "ann", "b")
	poll.NoError(t, func() error {
		_, err := ann.CreateTopic(t.Context(), 1, 1, nil, "orders")
		return poll.Want(err == nil, "ann still can't create the topic: %v", err)
	})
}
