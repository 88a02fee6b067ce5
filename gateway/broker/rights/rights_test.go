package rights

import (
	"errors"
	"slices"
	"testing"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
)

var ann = &auth.Client{Principal: auth.User("ann")}

func allow(op msg.ACLOperation, on msg.ACLResource, name string) msg.ACL {
	return msg.ACL{Resource: on, Pattern: msg.LiteralACLPattern, Name: nameOn(on, name), Principal: "User:ann", Host: "*", Operation: op,
		Permission: msg.AllowPermission}
}

func newAuthority(t *testing.T, mode auth.Mode, acls ...msg.ACL) *auth.Authority {
	t.Helper()
	cluster := metadatatest.New(t)
	for _, acl := range acls {
		cluster.Apply(metadata.ACLCreated{ACL: acl})
	}
	image := cluster.Image()
	a, err := auth.New(auth.Options{Image: func() *metadata.Image { return image }, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"authorizer.mode": string(mode)}})
	if err != nil {
		t.Fatal(err)
	}
	a.Apply(image)
	return a
}

func denials(a *auth.Authority) (count int64) {
	for _, r := range a.Refusals() {
		count += r.Count
	}
	return count
}

func TestEitherOfTwoPermissionsIsEnoughAndCountsAsNoDenial(t *testing.T) {
	const topic, cluster = msg.TopicACLResource, msg.ClusterACLResource
	for _, c := range []struct {
		rule *Rule
		acl  msg.ACL
		want bool
	}{
		{CreateTopic, allow(msg.CreateOperation, topic, "t"), true},
		{CreateTopic, allow(msg.CreateOperation, cluster, ""), true},
		{CreateTopic, allow(msg.CreateOperation, topic, "other"), false},
		{DeleteTopic, allow(msg.DeleteOperation, topic, "t"), true},
		{DeleteTopic, allow(msg.AllOperations, cluster, ""), true},
		{DeleteTopic, allow(msg.AlterOperation, cluster, ""), false},
		{GetProducerID, allow(msg.WriteOperation, topic, "other"), true},
		{GetProducerID, allow(msg.IdempotentWriteOperation, cluster, ""), true},
		{GetProducerID, allow(msg.ReadOperation, topic, "t"), false},
		{WriteMarkers, allow(msg.ClusterActionOperation, cluster, ""), true},
		{WriteMarkers, allow(msg.AlterOperation, cluster, ""), true},
		{WriteMarkers, allow(msg.DescribeOperation, cluster, ""), false},
		{EncodeWithSchema.one, allow(msg.ReadOperation, topic, "t"), true},
		{EncodeWithSchema.one, allow(msg.WriteOperation, topic, "t"), true},
		{EncodeWithSchema.one, allow(msg.DescribeOperation, topic, "t"), false},
	} {
		on, recording := newAuthority(t, auth.On, c.acl), newAuthority(t, auth.Record, c.acl)
		if got, again := c.rule.Allows(on, ann, "t"), c.rule.Recheck(on, ann, "t") == nil; got != c.want || again != c.want {
			t.Errorf("%s with %+v: got %v, then %v, want %v", c.rule.doing, c.acl, got, again, c.want)
		}
		if allowed := c.rule.Allows(recording, ann, "t"); !allowed || (denials(recording) == 0) != c.want {
			t.Errorf("%s with %+v in mode record: got %v and %d denials, want true and a denial only if %v is false", c.rule.doing, c.acl,
				allowed, denials(recording), c.want)
		}
	}
}

func TestFiltersCountNoDenialAndRepeatedChecksOnlyRealOnes(t *testing.T) {
	recheck := func(a *auth.Authority, c *auth.Client, topic string) bool { return Consume.Recheck(a, c, topic) == nil }
	for mode, want := range map[auth.Mode][]int64{auth.Off: {0, 0, 0}, auth.Record: {0, 0, 1}, auth.On: {0, 1, 2}} {
		a := newAuthority(t, mode)
		var got []int64
		for _, check := range []func(*auth.Authority, *auth.Client, string) bool{ListedRecords.Shows, recheck, Consume.Allows} {
			if allowed := check(a, ann, "t"); allowed != (mode != auth.On) {
				t.Errorf("mode %s, check %d: got %v, want %v", mode, len(got), allowed, !allowed)
			}
			got = append(got, denials(a))
		}
		if !slices.Equal(got, want) {
			t.Errorf("mode %s: got %v denials after Shows, Recheck and Allows, want %v", mode, got, want)
		}
	}
}

func TestDenialNamesTheRequestAndHasKafkasCode(t *testing.T) {
	a := newAuthority(t, auth.On)
	for _, c := range []struct {
		rule *Rule
		text string
		code *kerr.Error
	}{
		{Produce, "publishing to x", kerr.TopicAuthorizationFailed},
		{JoinGroup, "reading as group x", kerr.GroupAuthorizationFailed},
		{CommitInTransaction, "committing in the transaction of x", kerr.TransactionalIDAuthorizationFailed},
		{GetProducerID, "getting a producer id", kerr.ClusterAuthorizationFailed},
	} {
		want := c.text + ": User:ann may not do this (" + c.code.Message + ")"
		if err := c.rule.Check(a, ann, "x"); !errors.Is(err, c.code) || err.Error() != want {
			t.Errorf("got %v, want %s", err, want)
		}
		if err := errors.Join(c.rule.Check(a, nil, "x"), c.rule.Check(nil, ann, "x")); err != nil {
			t.Errorf("for the node itself, and without an authority: got %v, want nil", err)
		}
	}
}

func TestForkNeedsReadOnItsSourceUnlessItEndsARestore(t *testing.T) {
	a := newAuthority(t, auth.On, allow(msg.CreateOperation, msg.TopicACLResource, "new"))
	for fork, want := range map[[2]string][]string{
		{"old", "new"}:             {"READ on TOPIC old"},
		{"old", "other"}:           {"READ on TOPIC old", "CREATE on TOPIC other"},
		{"new-restoring", "new"}:   nil,
		{"other-restoring", "new"}: {"READ on TOPIC other-restoring"},
	} {
		if got := LackedForFork(a, ann, fork[0], fork[1]); !slices.Equal(got, want) {
			t.Errorf("forking %s to %s: got %q, want %q", fork[0], fork[1], got, want)
		}
	}
}

func TestListsShowTheSubjectsThatAClientMayAskFor(t *testing.T) {
	a := newAuthority(t, auth.On, allow(msg.DescribeOperation, msg.ClusterACLResource, ""),
		allow(msg.ReadOperation, msg.TopicACLResource, "t"))
	for subject, want := range map[string]bool{"": true, "t": true, "t-key": true, "t-value": true, "u-value": false, "-value": false} {
		rule, name := ReadSubject.For(subject)
		if allowed, shown := rule.Allows(a, ann, name), ReadSubject.Shows(a, ann, subject); allowed != want || shown != want {
			t.Errorf("subject %q: got allowed %v and shown %v, want %v", subject, allowed, shown, want)
		}
	}
}

func TestAllowingAllocatesNothing(t *testing.T) {
	a := newAuthority(t, auth.On, allow(msg.AllOperations, msg.TopicACLResource, "t"))
	got := testing.AllocsPerRun(100, func() {
		if Produce.Check(a, ann, "t") != nil || Consume.Recheck(a, ann, "t") != nil || !ListedTopic.Shows(a, ann, "t") {
			t.Fatal("got a denial, want none")
		}
	})
	if got != 0 {
		t.Errorf("got %v allocations, want 0", got)
	}
}
