//go:build e2e

package guards

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/test/long"
)

// class says which clients an entry serves. accessFile has that of each entry, and explains them.
type class string

const (
	accessFile = "testdata/access.txt"

	public, metrics, admitted, anyACL, authorized class = "public", "metrics", "admitted", "any-acl", "authorized"
)

// security is what a node is started with.
type security struct {
	// listeners are the protocols of its Kafka listeners, or mutualTLS.
	listeners []string
	natsAuth  string
	// everyone is allow.everyone.if.no.acl.found.
	everyone bool
}

const mutualTLS = "mTLS"

func authenticates(listener string) bool {
	return listener == mutualTLS || strings.HasPrefix(listener, "SASL")
}

// policy is what an administrator has set. Each field stands for ACLs with all operations.
type policy struct {
	mode auth.Mode
	// These are on all resources, for User:* and for User:ANONYMOUS.
	allowsAll, deniesAll, allowsAnonymous bool
	// allowsOtherTopic is for User:ANONYMOUS, which may describe a topic that no request names.
	allowsOtherTopic bool
}

var policies = map[string]policy{
	"off":                           {mode: auth.Off},
	"record":                        {mode: auth.Record},
	"record, all allowed":           {mode: auth.Record, allowsAll: true, allowsAnonymous: true},
	"no ACLs":                       {mode: auth.On},
	"wildcard":                      {mode: auth.On, allowsAll: true},
	"wildcard, other topic by name": {mode: auth.On, allowsAll: true, allowsOtherTopic: true},
	"by name":                       {mode: auth.On, allowsAnonymous: true},
	"by name, wildcard denied":      {mode: auth.On, allowsAnonymous: true, deniesAll: true},
}

func (p policy) acls() (all []msg.ACL) {
	add := func(wanted bool, principal string, permission msg.ACLPermission) {
		for resource := msg.TopicACLResource; wanted && resource <= msg.UserACLResource; resource++ {
			acl := msg.ACL{Resource: resource, Pattern: msg.LiteralACLPattern, Name: "*", Principal: principal, Host: "*",
				Operation: msg.AllOperations, Permission: permission}
			if resource == msg.ClusterACLResource {
				acl.Name = msg.ClusterACLName
			}
			all = append(all, acl)
		}
	}
	add(p.allowsAll, "User:*", msg.AllowPermission)
	add(p.deniesAll, "User:*", msg.DenyPermission)
	add(p.allowsAnonymous, "User:ANONYMOUS", msg.AllowPermission)
	if p.allowsOtherTopic {
		all = append(all, msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.LiteralACLPattern, Name: "other",
			Principal: "User:ANONYMOUS", Host: "*", Operation: msg.DescribeOperation, Permission: msg.AllowPermission})
	}
	return all
}

// expect is the manual's rule for a client without credentials at a listener: whether it is admitted, and whether ACLs permit all that
// it requests.
func expect(s security, p policy, listener string) (admits, permits bool) {
	required, enforced := slices.ContainsFunc(s.listeners, authenticates), p.mode == auth.On
	permits = !enforced || !p.deniesAll && (p.allowsAll || p.allowsAnonymous || s.everyone)
	switch {
	case listener == "http" && required:
		return enforced && !s.everyone && (p.allowsAnonymous || p.allowsOtherTopic), !enforced || p.allowsAnonymous && !p.deniesAll
	case listener == "nats":
		off := s.natsAuth == "off" || s.natsAuth == "auto" && !required
		return s.natsAuth == "optional" || off && !enforced, permits
	}
	return !authenticates(listener), permits
}

func (c class) serves(admits, permits, permitsOther bool) bool {
	return map[class]bool{public: true, metrics: permits, admitted: admits, anyACL: admits && (permits || permitsOther),
		authorized: admits && permits}[c]
}

var allSecurities = flag.Bool("anonymous.all", false, "test clients without credentials with every combination of settings")

// isDistinct selects each set of listeners once, and the other settings with one listener that authenticates and one that does not,
// which is all that expect asks of listeners. They have no TLS, since each probe pays for a handshake. A client without a certificate
// is also tried where NATS admits it and Kafka does not.
func isDistinct(s security) bool {
	return !slices.ContainsFunc(s.listeners, usesTLS) ||
		!s.everyone && (s.natsAuth == "auto" || s.natsAuth == "optional" && s.listeners[0] == mutualTLS)
}

func TestClientsWithoutCredentialsGetOnlyWhatTheManualSays(t *testing.T) {
	apis, routes := advertisedAPIs(t), httpRoutes(t)
	for _, listeners := range [][]string{{"SASL_PLAINTEXT"}, {"PLAINTEXT"}, {"SSL"}, {mutualTLS}, {"PLAINTEXT", "SASL_SSL"}} {
		for _, natsAuth := range []string{"auto", "on", "optional", "off"} {
			for _, everyone := range []bool{false, true} {
				if !*allSecurities && !isDistinct(security{listeners, natsAuth, everyone}) {
					continue
				}
				t.Run(fmt.Sprintf("%s/nats_%s/everyone_%v", strings.Join(listeners, "_"), natsAuth, everyone), func(t *testing.T) {
					if listeners[0] != "SASL_PLAINTEXT" || natsAuth != "auto" || everyone {
						long.Test(t)
					}
					t.Parallel()
					testWithoutCredentials(t, security{listeners, natsAuth, everyone}, apis, routes)
				})
			}
		}
	}
}

func testWithoutCredentials(t *testing.T, s security, apis []api, routes []string) {
	n, entries := startWith(t, s), readAccessFile(t)
	probes := n.probes(apis, routes, entries)
	for name := range entries {
		if !slices.ContainsFunc(probes, func(p probe) bool { return p.entry == name }) {
			t.Errorf("%s has %q, which the node does not serve", accessFile, name)
		}
	}
	for _, p := range probes {
		if entries[p.entry].class == "" {
			t.Errorf("%q has no class: decide whom it serves, and add it to %s", p.entry, accessFile)
		}
	}
	if t.Failed() {
		return
	}
	if s.natsAuth != "auto" { // which concerns no other listener
		probes = slices.DeleteFunc(probes, func(p probe) bool { return p.listener != "nats" })
	}
	names := slices.Sorted(maps.Keys(policies))
	if n.tls != nil && !*allSecurities {
		names = []string{"no ACLs", "off", "wildcard"} // which tell whether a listener counts as one that authenticates
	}
	for _, name := range names {
		n.enforce(t, policies[name])
		for i, got := range sendProbes(probes) {
			p := probes[i]
			admits, permits := expect(s, policies[name], p.listener)
			want := entries[p.entry].class.serves(admits, permits, policies[name].allowsOtherTopic || s.everyone) && p.listener != mutualTLS
			switch {
			case got.verdict == hung || got.verdict == dropped || (got.verdict != denied) != want:
				t.Errorf("%s: %s at %s: got %v, want served = %v", name, p.entry, p.listener, got, want)
			case !(permits && (admits || entries[p.entry].class == metrics)) && strings.Contains(got.detail, secret):
				t.Errorf("%s: %s at %s: got %s, want nothing about %q", name, p.entry, p.listener, got.detail, secret)
			}
		}
	}
}

// classified is a line of accessFile.
type classified struct {
	class class
	body  string
}

func readAccessFile(t *testing.T) map[string]classified {
	text, err := os.ReadFile(accessFile)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]classified{}
	for line := range strings.Lines(string(text)) {
		first, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		if first == "" || first == "#" {
			continue
		}
		if !slices.Contains([]class{public, metrics, admitted, anyACL, authorized}, class(first)) {
			t.Fatalf("%s: got the class %q, want one of those at its top", accessFile, first)
		}
		entry, body, _ := strings.Cut(strings.TrimSpace(rest), "  ")
		all[entry] = classified{class(first), strings.TrimSpace(body)}
	}
	return all
}
