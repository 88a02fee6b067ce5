package controller

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// decideOne has a request decided and committed, and returns the error of the whole request.
func (s *coreTest) decideOne(t *testing.T, q request) error {
	t.Helper()
	s.core.enqueue(q)
	s.core.decide()
	answers := s.core.out.answers
	if s.core.inFlight != nil {
		s.commitRound()
		answers = append(answers, s.core.takeEffects().answers...)
	}
	s.core.takeEffects()
	for _, a := range answers {
		if a.request == q {
			return a.err
		}
	}
	t.Fatalf("%T was not answered", q)
	return nil
}

func rule(change func(*msg.ACL)) *msg.CreatedACL {
	a := msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.LiteralACLPattern, Name: "orders", Principal: "User:ann", Host: "*",
		Operation: msg.ReadOperation, Permission: msg.AllowPermission}
	change(&a)
	return &msg.CreatedACL{ACL: a}
}

func TestRulesAreChecked(t *testing.T) {
	s := newLeadingCore("d")
	for name, c := range map[string]struct {
		change func(*msg.ACL)
		code   int16
	}{
		"a good one":       {func(*msg.ACL) {}, 0},
		"a range of hosts": {func(a *msg.ACL) { a.Host = "10.1.0.0/16" }, 0},
		"a bad range":      {func(a *msg.ACL) { a.Host = "10.1.0.0/99" }, kerr.InvalidRequest.Code},
		"another cluster":  {func(a *msg.ACL) { a.Resource = msg.ClusterACLResource }, kerr.InvalidRequest.Code},
		"any resource":     {func(a *msg.ACL) { a.Resource = msg.AnyACLResource }, kerr.InvalidRequest.Code},
		"match":            {func(a *msg.ACL) { a.Pattern = msg.MatchACLPattern }, kerr.InvalidRequest.Code},
		"any operation":    {func(a *msg.ACL) { a.Operation = msg.AnyOperation }, kerr.InvalidRequest.Code},
		"any permission":   {func(a *msg.ACL) { a.Permission = msg.AnyPermission }, kerr.InvalidRequest.Code},
		"no name":          {func(a *msg.ACL) { a.Name = "" }, kerr.InvalidRequest.Code},
		"no principal":     {func(a *msg.ACL) { a.Principal = "ann" }, kerr.InvalidRequest.Code},
		"not UTF-8":        {func(a *msg.ACL) { a.Name = "\xff" }, kerr.InvalidRequest.Code},
	} {
		r := rule(c.change)
		if err := s.decideOne(t, &msg.AlterACLs{Create: []*msg.CreatedACL{r}}); err != nil || msg.Code(r.Err) != c.code {
			t.Errorf("%s: %v, %v, want code %d", name, err, r.Err, c.code)
		}
		if got := s.core.image.Security().HasACL(r.ACL); got != (c.code == 0) {
			t.Errorf("%s: stored %v", name, got)
		}
	}
}

func TestTooLargeRequestCreatesNoACL(t *testing.T) {
	for count, name := range map[int]string{maxRequestRecords + 1: "t", maxRequestBytes / 10_000: strings.Repeat("t", 11_000)} {
		s, q := newLeadingCore("d"), &msg.AlterACLs{}
		for i := range count {
			q.Create = append(q.Create, rule(func(a *msg.ACL) { a.Name = fmt.Sprint(name, i) }))
		}
		err := s.decideOne(t, q)
		if created := len(s.core.image.Security().ACLs()); msg.Code(err) != kerr.PolicyViolation.Code || created > 0 {
			t.Errorf("%d ACLs: got %v and %d created, want POLICY_VIOLATION and none", count, err, created)
		}
	}
}

// Ten thousand rules can be made and deleted at once.
func TestManyRulesAreMadeAndDeletedAtOnce(t *testing.T) {
	s := newLeadingCore("d")
	q := &msg.AlterACLs{}
	for i := range maxRequestRecords {
		q.Create = append(q.Create, rule(func(a *msg.ACL) { a.Name = fmt.Sprint("t", i) }))
	}
	if err := s.decideOne(t, q); err != nil || q.Create[maxRequestRecords-1].Err != nil {
		t.Fatal(err, q.Create[maxRequestRecords-1].Err)
	}
	filter := msg.ACLFilter{Resource: 1, Pattern: 1, Operation: 1, Permission: 1, Principal: new("User:ann")}
	others := &msg.DeletedACLs{Filter: filter}
	others.Filter.Principal = new("User:bob")
	all := &msg.DeletedACLs{Filter: filter}
	if err := s.decideOne(t, &msg.AlterACLs{Delete: []*msg.DeletedACLs{others, all}}); err != nil || all.Err != nil {
		t.Fatal(err, all.Err)
	}
	if len(others.Deleted) != 0 || len(all.Deleted) != maxRequestRecords || len(s.core.image.Security().ACLs()) != 0 {
		t.Errorf("deleted %d and %d, want 0 and all; %d are left", len(others.Deleted), len(all.Deleted),
			len(s.core.image.Security().ACLs()))
	}
}

func TestRequestNamesUserOnce(t *testing.T) {
	set := func(user string, iterations int32) *msg.AlteredCredential {
		return &msg.AlteredCredential{Credential: msg.ScramCredential{User: user, Mechanism: msg.ScramSHA256, Iterations: iterations}}
	}
	s := newLeadingCore("d")
	gone := set("gone", 0)
	gone.Delete = true
	q := &msg.AlterUsers{Credentials: []*msg.AlteredCredential{set("ann", 4096), set("bob", 4096), set("bob", 4096), gone, set("cid", 1),
		set("cid", 4096), set("dan", 16385), set("", 4096)}}
	if err := s.decideOne(t, q); err != nil {
		t.Fatal(err)
	}
	var codes []int16
	for _, c := range q.Credentials {
		codes = append(codes, msg.Code(c.Err))
	}
	if want := []int16{0, 92, 92, 91, 93, 93, 93, 93}; !slices.Equal(codes, want) {
		t.Errorf("codes %v, want %v", codes, want)
	}
	if users := s.core.image.Security().Users(); !slices.Equal(users, []string{"ann"}) {
		t.Errorf("users %v, want ann", users)
	}
}

func TestQuotasAreChecked(t *testing.T) {
	s := newLeadingCore("d")
	ann, address := msg.QuotaEntity{User: new("ann")}, msg.QuotaEntity{IP: new("10.1.2.3")}
	for _, c := range []struct {
		entity msg.QuotaEntity
		key    string
		value  float64
		code   int16
	}{
		{ann, msg.ProducerByteRate, 1e9, 0}, {ann, msg.ProducerByteRate, 0.5, 42}, {ann, msg.ProducerByteRate, 0, 42},
		{ann, msg.ProducerByteRate, math.Inf(1), 42}, {ann, msg.RequestPercentage, math.Inf(1), 42},
		{ann, msg.RequestPercentage, math.NaN(), 42},
		{ann, msg.RequestPercentage, 0.5, 0}, {ann, msg.ConnectionCreationRate, 1, 42}, {ann, "", 1, 42},
		{address, msg.ConnectionCreationRate, 1, 0}, {address, msg.ProducerByteRate, 1, 42},
		{msg.QuotaEntity{}, msg.ProducerByteRate, 1, 42},
		{msg.QuotaEntity{User: new("ann"), IP: new("10.1.2.3")}, msg.ConnectionCreationRate, 1, 42},
		{msg.QuotaEntity{IP: new("host")}, msg.ConnectionCreationRate, 1, 42}, {msg.QuotaEntity{IP: new("")}, msg.ConnectionCreationRate, 1,
			0},
	} {
		e := &msg.AlteredQuotas{Entity: c.entity, Ops: []msg.QuotaOp{{Key: c.key, Value: &c.value}}}
		if err := s.decideOne(t, &msg.AlterQuotas{Entities: []*msg.AlteredQuotas{e}}); err != nil || msg.Code(e.Err) != c.code {
			t.Errorf("%s=%v: %v, %v, want code %d", c.key, c.value, err, e.Err, c.code)
		}
		if _, stored := s.core.image.Security().Quota(c.entity, c.key); c.code == 0 && !stored {
			t.Errorf("%s=%v was not stored", c.key, c.value)
		}
	}
}

func TestTokensAreRenewedUpToTheirMaximumLifetime(t *testing.T) {
	s := newLeadingCore("d")
	issue := &msg.AlterTokens{Issue: &msg.IssuedToken{Owner: "User:ann", Requester: "User:ann", Renewers: []string{"User:bob"},
		MaxLifetimeMillis: (36 * time.Hour).Milliseconds()}}
	if err := s.decideOne(t, issue); err != nil {
		t.Fatal(err)
	}
	issued := s.core.now
	change := func(by string, expire bool, period time.Duration) (time.Duration, error) {
		q := &msg.AlterTokens{Change: &msg.ChangedToken{ID: issue.Token.ID, By: by, Expire: expire, PeriodMillis: period.Milliseconds()}}
		err := s.decideOne(t, q)
		return q.Token.Expires.Sub(issued).Round(time.Minute), err
	}
	if got := issue.Token.Expires.Sub(issued).Round(time.Minute); got != 24*time.Hour {
		t.Errorf("a new token expires after %s, want 24h", got)
	}
	if _, err := change("User:cid", false, -1); msg.Code(err) != kerr.DelegationTokenOwnerMismatch.Code {
		t.Errorf("renewed by somebody else: %v", err)
	}
	s.core.now = issued.Add(20 * time.Hour)
	if got, err := change("User:bob", false, -1); got != 36*time.Hour || err != nil {
		t.Errorf("renewed until %s, %v, want 36h", got, err)
	}
	if got, err := change("User:ann", true, time.Hour); got != 21*time.Hour || err != nil {
		t.Errorf("expires after %s, %v, want 21h", got, err)
	}
	s.core.now = issued.Add(22 * time.Hour)
	if _, err := change("User:ann", false, -1); msg.Code(err) != kerr.DelegationTokenExpired.Code &&
		msg.Code(err) != kerr.DelegationTokenNotFound.Code {
		t.Errorf("renewed after its end: %v", err)
	}
	if len(s.core.image.Security().Tokens()) != 0 {
		t.Error("an expired token is kept")
	}
}
