package cluster

import (
	"context"
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// rightsCluster is a cluster on which the user admin may do everything. The users ann and eve have their names as passwords.
type rightsCluster struct {
	*testing.T
	*Cluster
	ctx   context.Context
	admin operator
}

// startWithRights returns when all nodes know the users, the rules and the topic orders.
func startWithRights(t *testing.T, rules ...*kadm.ACLBuilder) *rightsCluster {
	return startWithRightsAnd(t, nil, rules...)
}

func startWithRightsAnd(t *testing.T, opts []Option, rules ...*kadm.ACLBuilder) *rightsCluster {
	opts = append(opts, Room(0), Users(map[string]string{"admin": "admin"}), SuperUsers("admin"))
	c := &rightsCluster{T: t, Cluster: Start(t, opts...)}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	c.ctx = ctx
	c.admin = c.kafka(kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism()))
	for _, user := range []string{"ann", "eve"} {
		c.setPassword(user, user)
	}
	for _, rule := range rules {
		c.allow(rule)
	}
	if _, err := c.admin.CreateTopic(ctx, 3, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	return c
}

func (c *rightsCluster) kafka(login kgo.Opt) operator {
	c.Helper()
	return admin(c, c.Cluster, kgo.DialTLSConfig(c.TLSConfig()), login)
}

func (c *rightsCluster) setPassword(user, password string) {
	c.Helper()
	made, err := c.admin.AlterUserSCRAMs(c.ctx, nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	if err != nil || made[user].Err != nil {
		c.Fatalf("setting the password of %s: %+v, %v", user, made, err)
	}
}

func (c *rightsCluster) allow(rule *kadm.ACLBuilder) {
	c.Helper()
	if made, err := c.admin.CreateACLs(c.ctx, rule); err != nil || made[0].Err != nil {
		c.Fatalf("creating a rule: %+v, %v", made, err)
	}
}

// connect connects to a node by NATS. A new user may be unknown to it for a moment.
func (c *rightsCluster) connect(to *Node, user, password string) *nats.Conn {
	c.Helper()
	var conn *nats.Conn
	poll.Until(c, user+" logs in", func() (ok bool) {
		var err error
		conn, err = nats.Connect("nats://"+to.NATS, nats.Secure(c.TLSConfig()), nats.UserInfo(user, password), nats.NoReconnect(),
			nats.Timeout(time.Minute))
		return err == nil
	})
	c.Cleanup(conn.Close)
	return conn
}

func (c *rightsCluster) subscribe(conn *nats.Conn, subject string) *nats.Subscription {
	c.Helper()
	s, err := conn.SubscribeSync(subject)
	if err != nil {
		c.Fatal(err)
	}
	return s
}

// publish publishes a record to each partition.
func (c *rightsCluster) publish(conn *nats.Conn, text string) {
	c.Helper()
	for p := range 3 {
		var answer *nats.Msg
		poll.Until(c, "a record is stored", func() bool {
			var err error
			answer, err = conn.Request(fmt.Sprintf("troupe.orders.p%d", p), []byte(text), 10*time.Second)
			return err == nil && answer.Header.Get(protocol.ErrorName) == ""
		})
	}
}

// A change of rules counts on all nodes, and also for records that nodes deliver without being asked again.
func TestRevokedRightsEndDeliveriesOnAllNodes(t *testing.T) {
	t.Parallel()
	read := kadm.NewACLs().Topics("orders").Operations(kadm.OpRead).Allow("User:ann").AllowHosts("*")
	c := startWithRights(t, read, kadm.NewACLs().Groups("g1", "g2", "g3").Operations(kadm.OpRead).Allow("User:ann").AllowHosts("*"))
	publisher := c.connect(c.Node(1), "admin", "admin")
	var received, overheard []*nats.Subscription
	var eves []*nats.Conn
	for _, n := range c.nodes {
		eve := c.connect(n, "eve", "eve")
		eves = append(eves, eve)
		for _, subject := range []string{"_INBOX.>", "deliver.>", "troupe.tail.*", ">"} {
			overheard = append(overheard, c.subscribe(eve, subject))
		}
		ann := c.connect(n, "ann", "ann")
		received = append(received, c.subscribe(ann, protocol.TailSubject("orders")), c.subscribe(ann, "deliver.push"))
		push := `{"member":"m","topics":["orders"],"reset":"earliest","deliver":"deliver.push"}`
		poll.Until(t, "ann joins her group", func() bool {
			answer, err := ann.Request(fmt.Sprintf("troupe.group.g%d.push", n.ID), []byte(push), 10*time.Second)
			return err == nil && answer.Header.Get(protocol.ErrorName) == ""
		})
	}
	for _, s := range received {
		poll.Until(t, "records arrive on "+s.Subject, func() bool {
			c.publish(publisher, "before")
			m, err := s.NextMsg(10 * time.Millisecond)
			return err == nil && string(m.Data) == "before"
		})
	}

	began := time.Now()
	if gone, err := c.admin.DeleteACLs(c.ctx, read); err != nil || gone[0].Err != nil {
		t.Fatalf("deleting the rule: %+v, %v", gone, err)
	}
	for _, s := range received {
		for refused := false; !refused; {
			m, err := s.NextMsg(time.Minute)
			if err != nil {
				t.Fatalf("waiting for a refusal on %s: %v", s.Subject, err)
			}
			refused = m.Header.Get(protocol.ErrorName) == "TOPIC_AUTHORIZATION_FAILED"
		}
	}
	t.Logf("the rule was gone on all nodes after %v", time.Since(began))
	c.publish(publisher, "after")
	for _, s := range received {
		for m, err := s.NextMsg(100 * time.Millisecond); err == nil; m, err = s.NextMsg(100 * time.Millisecond) {
			if string(m.Data) == "after" {
				t.Errorf("a record was delivered on %s without the right to read it", s.Subject)
			}
		}
	}
	for _, eve := range eves {
		if err := eve.FlushTimeout(time.Minute); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range overheard {
		if n, _, _ := s.Pending(); n > 0 {
			t.Errorf("another user received %d messages on %s", n, s.Subject)
		}
	}
}

func TestRevokedLoginsEndOnAllNodes(t *testing.T) {
	t.Parallel()
	c := startWithRights(t)
	owner := c.kafka(kgo.SASL(scram.Auth{User: "eve", Pass: "eve"}.AsSha256Mechanism()))
	token, err := owner.CreateDelegationToken(c.ctx, kadm.CreateDelegationToken{})
	if err != nil {
		t.Fatal(err)
	}
	var byPassword, byToken []*nats.Conn
	for _, n := range c.nodes {
		byPassword = append(byPassword, c.connect(n, "ann", "ann"))
		byToken = append(byToken, c.connect(n, token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC)))
	}
	closed := func(all []*nats.Conn) func() bool {
		return func() bool {
			for _, conn := range all {
				if !conn.IsClosed() {
					return false
				}
			}
			return true
		}
	}
	began := time.Now()
	c.setPassword("ann", "another")
	poll.Until(t, "the clients with the old password are disconnected", closed(byPassword))
	t.Logf("the old password was of no use on all nodes after %v", time.Since(began))
	for _, conn := range byToken {
		if err := conn.FlushTimeout(time.Minute); err != nil {
			t.Errorf("a client of another user: %v", err)
		}
	}
	began = time.Now()
	if _, err := owner.ExpireDelegationToken(c.ctx, token.HMAC, -1); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the clients with the expired token are disconnected", closed(byToken))
	t.Logf("the token was of no use on all nodes after %v", time.Since(began))
}
