package metadata

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
)

// Others compare the pointers, to find out whether they have to do anything.
func TestSecurityIsSharedUntilItChanges(t *testing.T) {
	before := apply(Empty(), []Record{ClusterFounded{ClusterID: "c", Level: FeatureLevel}, ACLCreated{exampleACL}})
	same := apply(before, []Record{SetConfig(msg.BrokerResource, "", "k", "v")})
	if same.Security() != before.Security() {
		t.Error("another Security after a change of something else")
	}
	after := apply(before, []Record{ACLDeleted{exampleACL}, UserCredentialSet{exampleCredential}})
	if after.Security() == before.Security() {
		t.Error("the same Security after a change")
	}
	if before.Security().SameACLs(after.Security()) {
		t.Error("the same rules after one was deleted")
	}
	if other := apply(before, []Record{TokenIssued{exampleToken}}); !before.Security().SameACLs(other.Security()) {
		t.Error("other rules after a change of tokens")
	}
	if !before.Security().HasACL(exampleACL) || len(before.Security().Users()) != 0 {
		t.Errorf("the previous image has changed: %+v", before.Security())
	}
}

func TestTokenIsFoundByItsSecretOnly(t *testing.T) {
	of := func(secret string) *Image {
		return apply(Empty(), []Record{ClusterFounded{ClusterID: "c", Level: FeatureLevel, Secret: secret}})
	}
	image, id := of("s"), exampleToken.ID
	secret := image.TokenHMAC(id)
	if got, ok := image.TokenOf(secret); got != id || !ok {
		t.Errorf("by its secret: %q, %v, want %q", got, ok, id)
	}
	forged := append([]byte(nil), secret...)
	forged[len(forged)-1]++
	for name, bad := range map[string][]byte{"forged": forged, "cut": secret[:63], "empty": nil,
		"of another cluster": of("t").TokenHMAC(id)} {
		if got, ok := image.TokenOf(bad); ok {
			t.Errorf("by a secret that is %s: %q", name, got)
		}
	}
	if of("").TokenHMAC(id) != nil || image.TokenHMAC("x") != nil {
		t.Error("a secret was computed without the cluster's, or for an id that is none")
	}
}

// Tools delete ACLs with one filter for each, and the controller does nothing else meanwhile.
func TestFilterForOneACLExaminesNoOthers(t *testing.T) {
	a, other := exampleACL, exampleACL
	other.Name += "-other"
	s := apply(Empty(), []Record{ClusterFounded{ClusterID: "c", Level: FeatureLevel}, ACLCreated{a}, ACLCreated{other}}).Security()
	for name, c := range map[string]struct {
		change            func(*msg.ACLFilter)
		examined, matched int
	}{
		"exact":          {func(*msg.ACLFilter) {}, 1, 1},
		"missing":        {func(f *msg.ACLFilter) { f.Name = new("missing") }, 0, 0},
		"any resource":   {func(f *msg.ACLFilter) { f.Resource = msg.AnyACLResource }, 2, 1},
		"any pattern":    {func(f *msg.ACLFilter) { f.Pattern = msg.AnyACLPattern }, 2, 1},
		"match":          {func(f *msg.ACLFilter) { f.Pattern = msg.MatchACLPattern }, 2, 1},
		"any name":       {func(f *msg.ACLFilter) { f.Name = nil }, 2, 2},
		"any principal":  {func(f *msg.ACLFilter) { f.Principal = nil }, 2, 1},
		"any host":       {func(f *msg.ACLFilter) { f.Host = nil }, 2, 1},
		"any operation":  {func(f *msg.ACLFilter) { f.Operation = msg.AnyOperation }, 2, 1},
		"any permission": {func(f *msg.ACLFilter) { f.Permission = msg.AnyPermission }, 2, 1},
	} {
		f := &msg.ACLFilter{Resource: a.Resource, Pattern: a.Pattern, Name: &a.Name, Principal: &a.Principal, Host: &a.Host,
			Operation: a.Operation, Permission: a.Permission}
		c.change(f)
		examined, matched := len(slices.Collect(s.candidateACLs(f))), len(s.MatchingACLs(f))
		if examined != c.examined || matched != c.matched {
			t.Errorf("%s: got %d ACLs examined and %d matched, want %d and %d", name, examined, matched, c.examined, c.matched)
		}
	}
}
