//go:build e2e

package links

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

const adminPassword, linkPassword = "the-password-of-admin", "the-password-of-the-link"

// secureSite is a cluster with TLS and ACLs, as its user admin sees it. The user link has the permissions that
// docs/reference/permissions.md asks for.
type secureSite struct {
	*site
	nodes *cluster.Cluster
}

func visitSecurely(t *testing.T, c *cluster.Cluster) secureSite {
	login := kgo.SASL(plain.Auth{User: "admin", Pass: adminPassword}.AsMechanism())
	s := secureSite{visit(t, c, kgo.DialTLSConfig(c.TLSConfig()), login), c}
	s.user, s.password = "admin", adminPassword
	s.tls, s.flags = c.TLSConfig(), []string{"--client-config", s.properties("PLAIN", "admin", adminPassword)}
	made, err := s.admin.AlterUserSCRAMs(s.ctx(), nil,
		[]kadm.UpsertSCRAM{{User: "link", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: linkPassword}})
	check(t, errors.Join(err, made.Error()))
	s.grant(kadm.NewACLs().Allow("User:link").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	s.grant(kadm.NewACLs().Allow("User:link").Groups("*").Operations(kadm.OpDescribe))
	s.grant(kadm.NewACLs().Allow("User:link").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	return s
}

// properties writes a file of client properties, and returns its path.
func (s secureSite) properties(mechanism, user, password string) string {
	module := "scram.ScramLoginModule"
	if mechanism == "PLAIN" {
		module = "plain.PlainLoginModule"
	}
	file := filepath.Join(s.t.TempDir(), user+".properties")
	check(s.t, os.WriteFile(file, fmt.Appendf(nil, "security.protocol=SASL_SSL\nsasl.mechanism=%s\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.%s required username=%q password=%q;\n"+
		"ssl.truststore.type=PEM\nssl.truststore.location=%s\n", mechanism, module, user, password, s.nodes.AuthorityFile()), 0o600))
	return file
}

func (s secureSite) forLink() string { return s.properties("SCRAM-SHA-512", "link", linkPassword) }

func (s secureSite) grant(rule *kadm.ACLBuilder) {
	s.t.Helper()
	made, err := s.admin.CreateACLs(s.ctx(), rule.ResourcePatternType(kadm.ACLPatternLiteral))
	check(s.t, err)
	check(s.t, made[0].Err)
}

func reader(user string) *kadm.ACLBuilder {
	return kadm.NewACLs().Allow("User:" + user).AllowHosts("*").Topics(orders).ResourcePatternType(kadm.ACLPatternLiteral).
		Operations(kadm.OpRead)
}

func (s secureSite) revoke(rule *kadm.ACLBuilder) {
	s.t.Helper()
	deleted, err := s.admin.DeleteACLs(s.ctx(), rule)
	check(s.t, err)
	check(s.t, equal("the number of revoked ACLs", len(deleted[0].Deleted), 1))
}

// awaitReaders waits until exactly these users have an ACL for orders.
func (s secureSite) awaitReaders(want ...string) {
	s.t.Helper()
	poll.NoError(s.t, func() error { return equal("the readers of orders", s.readers(), want) })
}

func (s secureSite) readers() (got []string) {
	found, err := s.admin.DescribeACLs(s.ctx(), kadm.NewACLs().Allow().AllowHosts().Topics(orders).
		ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead))
	check(s.t, err)
	for _, acl := range found[0].Described {
		got = append(got, strings.TrimPrefix(acl.Principal, "User:"))
	}
	slices.Sort(got)
	return got
}

func TestSecuredLinkFollowsACLsAndHidesItsPassword(t *testing.T) {
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"), cluster.LogLevel("debug"))
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	east.create(orders, 1)
	east.produce(orders, "a")
	east.commit(billing, orders, 1)
	for _, user := range []string{"ann", "bob", "cem", "dan"} {
		east.grant(reader(user))
	}
	west.grant(reader("own"))

	create := []string{"create", "dr", "--from", east.kafka, "--skip", "users", "--from-config"}
	shown := west.linkFails(append(create, east.properties("SCRAM-SHA-512", "link", linkPassword+"-with-a-typo"))...)
	shown += west.link(append(create, east.forLink(), "--json")...)
	p.AwaitCopied(orders)
	check(t, west.hasCommitted(billing, orders, 1))
	west.awaitReaders("ann", "bob", "cem", "dan", "own")
	east.revoke(reader("ann"))
	west.awaitReaders("bob", "cem", "dan", "own")
	checkNeedsAlter(east, west)
	shown += west.link("status", "dr") + west.link("list", "--json") + west.get("/admin/links/dr") + west.get("/metrics")

	west.awaitFollowing("dr", orders)
	east.revoke(reader("dan")) // the reverse link must not bring it back
	shown += west.link(reversing("switchover", "dr", east.site, "--source-config", east.flags[1], "--reverse-config", west.forLink())...)
	west.produce(orders, "b")
	east.awaitValues(orders, "a", "b")
	east.awaitReaders("bob", "cem", "own")
	west.revoke(reader("bob"))
	east.awaitReaders("cem", "own")

	p.East.Node(1).Kill() // the credentials are in the metadata
	p.East.Node(1).Start()
	west.produce(orders, "c")
	east.awaitValues(orders, "a", "b", "c")
	shown += east.get("/admin/links") + p.East.Node(1).Log() + p.West.Node(1).Log()
	for line := range strings.Lines(shown) {
		if strings.Contains(line, linkPassword) || strings.Contains(line, adminPassword) {
			t.Errorf("got %q, want no password in any output or log", line)
		}
	}
}

// checkNeedsAlter runs the commands as a user who may only describe the cluster.
func TestLinkThatCannotSeeTheSourcesACLsCreatesNoTopicThatAnAllowCovers(t *testing.T) {
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"))
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	create := func(name string, more ...string) []string {
		return append([]string{"create", name, "--from", east.kafka, "--skip", "users", "--from-config", east.forLink()}, more...)
	}
	west.link(create("dr")...)
	east.revoke(kadm.NewACLs().Allow("User:link").AllowHosts("*").Clusters().ResourcePatternType(kadm.ACLPatternLiteral).
		Operations(kadm.OpDescribe))
	contains(t, west.linkFails(create("other", "--dry-run")...), "Describe on the cluster", "--skip acls")
	west.link(create("other", "--dry-run", "--skip", "acls")...)
	east.create(orders, 1)
	west.awaitProblem("dr", "topic orders: it is copied once its ACLs are known")
}

func checkNeedsAlter(east, west secureSite) {
	before := stateOf("dr", west.site)
	weak := *west.site
	weak.flags = []string{"--client-config", west.forLink()}
	for _, args := range [][]string{{"list"}, {"status", "dr"}, {"pause", "dr"}, {"failover", "dr", "--yes"}, {"delete", "dr"},
		{"create", "other", "--from", east.kafka, "--from-config", east.forLink(), "--prefix", "other."}} {
		contains(west.t, weak.linkFails(args...), "ALTER on CLUSTER")
	}
	out := west.linkFails(reversing("switchover", "dr", east.site, "--source-config", east.forLink())...)
	contains(west.t, out, "source", "ALTER on CLUSTER")
	check(west.t, equal("the link after the rejected commands", stateOf("dr", west.site), before))
}

func (s secureSite) setPassword(user, password string) {
	made, err := s.admin.AlterUserSCRAMs(s.ctx(), nil,
		[]kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha256, Iterations: 4096, Password: password}})
	check(s.t, errors.Join(err, made.Error()))
}

// awaitLogin waits until a password is accepted, or rejected.
func (s secureSite) awaitLogin(user, password string, want bool) {
	s.t.Helper()
	poll.NoError(s.t, func() error {
		c, err := client.Connect(s.ctx(), "kafka://"+s.kafka, client.WithTLS(s.tls), client.WithPassword(user, password))
		if err == nil {
			c.Close()
		} else if !errors.Is(err, client.ErrLogin) {
			return err
		}
		return equal(user+" is accepted with "+password, err == nil, want)
	})
}

func TestUsersFollowWithTheirPasswords(t *testing.T) {
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"))
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	east.create(orders, 1)
	for _, user := range []string{"ann", "bob", "both"} {
		east.setPassword(user, "first")
	}
	west.setPassword("both", "own")
	create := []string{"create", "dr", "--from", east.kafka, "--from-config", east.forLink()}
	contains(t, west.link(append(create, "--dry-run")...), "Alter on the cluster")
	for _, s := range []secureSite{east, west} {
		s.grant(kadm.NewACLs().Allow("User:link").Clusters().Operations(kadm.OpAlter))
	}
	contains(t, west.link(create...), `user "both", which has a password of its own`)
	west.awaitLogin("ann", "first", true)
	west.awaitLogin("bob", "first", true)
	deleted, err := east.admin.AlterUserSCRAMs(east.ctx(), []kadm.DeleteSCRAM{{User: "bob", Mechanism: kadm.ScramSha256}}, nil)
	check(t, errors.Join(err, deleted.Error()))
	west.awaitLogin("bob", "first", false)

	west.awaitFollowing("dr", orders)
	east.setPassword("ann", "second")
	west.link(reversing("switchover", "dr", east.site, "--source-config", east.flags[1], "--reverse-config", west.forLink())...)
	west.awaitLogin("ann", "second", true)
	west.setPassword("cem", "first")
	east.awaitLogin("cem", "first", true) // so the reverse link has seen ann
	west.setPassword("ann", "third")
	east.awaitLogin("ann", "third", true)
	west.awaitLogin("both", "own", true)
	east.awaitLogin("both", "first", true)

	// What is revoked after a failover stays so in both clusters.
	west.grant(reader("cem"))
	east.awaitReaders("cem")
	east.link("pause", "dr")
	contains(t, east.link("failover", "dr", "--yes"), "warning: the link is paused")
	west.produce(orders, "stray")
	east.awaitTopic("dr", orders, "a returned source", func(s linkapi.TopicStatus) bool { return s.Source != nil })
	east.revoke(reader("cem"))
	east.setPassword("ann", "fourth")
	west.create("uncopied", 1)
	failback := reversing("failback", "dr", west.site, "--source-config", west.flags[1], "--reverse-config", east.forLink(),
		"--accept-loss")
	preview := east.link(append(failback, "--dry-run")...)
	if contains(t, preview, "has no copy: uncopied", `user "both"`); strings.Contains(preview, `user "ann"`) {
		t.Errorf("got %s, want that ann is not left out", preview)
	}
	contains(t, east.linkFails(failback...), "too late to be copied: uncopied", "unreplicated")
	west.awaitLogin("ann", "fourth", true)
	west.awaitReaders()
}

func TestSwitchoverNeedsThePermissionsForAllThatTheLinkCopies(t *testing.T) {
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"))
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	east.create(orders, 1)
	east.setPassword("weak", linkPassword)
	east.grant(kadm.NewACLs().Allow("User:weak").Topics("*").Operations(kadm.OpRead, kadm.OpDescribeConfigs))
	describe := kadm.NewACLs().Allow("User:weak").AllowHosts("*").Clusters().Operations(kadm.OpDescribe)
	east.grant(describe)
	west.link("create", "dr", "--from", east.kafka, "--from-config", east.properties("SCRAM-SHA-256", "weak", linkPassword))
	west.awaitFollowing("dr", orders)
	east.revoke(describe)
	contains(t, west.linkFails(reversing("switchover", "dr", east.site, "--source-config", east.flags[1], "--reverse-config",
		west.forLink())...), "hides groups", "ACLs: ", "nothing was changed")
	east.produce(orders, "a")

	east.grant(kadm.NewACLs().Allow("User:weak").Clusters().Operations(kadm.OpAll))
	east.grant(kadm.NewACLs().Deny("User:weak").Groups("billing").Operations(kadm.OpDescribe))
	offsets := kadm.Offsets{}
	offsets.AddOffset(orders, 0, 1, -1)
	poll.NoError(t, func() error { return east.admin.CommitAllOffsets(east.ctx(), "billing", offsets) })
	contains(t, west.linkFails(reversing("switchover", "dr", east.site, "--dry-run", "--source-config", east.flags[1], "--reverse-config",
		west.forLink())...), "group billing", "nothing was changed")
}

func TestLinkWarnsBeforeItsCertificateExpiresUntilItIsRotated(t *testing.T) {
	const warning, day = "the link's client certificate expires on ", 24 * time.Hour
	p := startPair(t, 1, cluster.Users(map[string]string{"admin": adminPassword}), cluster.SuperUsers("admin"))
	east, west := visitSecurely(t, p.East), visitSecurely(t, p.West)
	authority, _, err := certificates.NewAuthority("clients", time.Now(), 365*day)
	check(t, err)
	withCertificate := func(valid time.Duration) string {
		certificate, key, err := authority.Issue(certificates.Subject{Name: "link", Valid: valid}, time.Now())
		check(t, err)
		store, file := filepath.Join(t.TempDir(), "link.pem"), east.forLink()
		check(t, os.WriteFile(store, append(certificate, key...), 0o600))
		text, err := os.ReadFile(file)
		check(t, err)
		check(t, os.WriteFile(file, fmt.Appendf(text, "ssl.keystore.type=PEM\nssl.keystore.location=%s\n", store), 0o600))
		return file
	}
	west.link("create", "dr", "--from", east.kafka, "--skip", "users", "--from-config", withCertificate(29*day))
	contains(t, west.link("status", "dr"), warning, "troupe link rotate dr")
	poll.NoError(t, func() error {
		return equal("a warning in the log", strings.Contains(p.West.Node(1).Log(), warning), true)
	})
	west.link("rotate", "dr", "--from-config", withCertificate(31*day))
	check(t, equal("a warning after the rotation", strings.Contains(west.link("status", "dr"), warning), false))
}
