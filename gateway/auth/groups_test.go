package auth

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// groupNames returns names of the length of Entra ID's.
func groupNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("%08x-0000-4000-8000-000000000000", uint32(i)*2654435761))
	}
	return names
}

// groupsTest is an authority that enforces ACLs, and reads the groups of unsigned tokens.
type groupsTest struct {
	testing.TB
	*Authority
	image *metadata.Image
	now   *clock.Virtual
	log   strings.Builder
}

func newGroupsTest(t testing.TB, claim string, acls ...msg.ACL) *groupsTest {
	test := &groupsTest{TB: t, image: metadatatest.New(t).Image(), now: clock.NewVirtual(time.Unix(1e9, 0))}
	a, err := New(Options{Image: func() *metadata.Image { return test.image }, Clock: test.now,
		Log:    zerolog.New(&test.log).Level(zerolog.InfoLevel),
		Static: map[string]string{unsecuredTokens: "true", GroupsClaimConfig: claim, "authorizer.mode": "on"}})
	if err != nil {
		t.Fatal(err)
	}
	test.Authority = a
	var records []metadata.Record
	for _, acl := range acls {
		records = append(records, metadata.ACLCreated{ACL: acl})
	}
	test.apply(records...)
	return test
}

func (test *groupsTest) apply(records ...metadata.Record) {
	test.image = metadatatest.From(test, test.image).Apply(records...).Image()
	test.Apply(test.image)
}

// token returns a token of ann that is valid for a minute, and has further claims.
func (test *groupsTest) token(claims string) string {
	payload := fmt.Appendf(nil, `{"sub":"ann","exp":%d,%s}`, test.now.Now().Add(time.Minute).Unix(), claims)
	return "eyJhbGciOiJub25lIn0." + base64.RawURLEncoding.EncodeToString(payload) + "."
}

func groupsClaim(names []string) string {
	text, _ := json.Marshal(names)
	return `"groups":` + string(text)
}

func TestTokensHaveAllTheirGroupsOrAreRejected(t *testing.T) {
	for _, c := range []struct{ claim, claims, want string }{
		{"groups", `"groups":["b","a","b",""]`, `["a" "b"]`},
		{"groups", `"groups":"CN=a b,OU=100%"`, `["CN=a b,OU=100%"]`},
		{"groups", `"roles":["a"]`, `[]`},
		{"", `"groups":["a"],"hasgroups":true`, `[]`},
		{"realm_access.roles", `"realm_access":{"roles":["a"]}`, `["a"]`},
		{"https://example.com/groups", `"https://example.com/groups":["a"]`, `["a"]`},
		{"clients.shop.example.roles", `"clients":{"shop":{},"shop.example":{"roles":["a"]}}`, `["a"]`},
		{"roles", `"roles":["a"],"hasgroups":true,"_claim_names":{"groups":"src1"}`, `["a"]`},
		{"groups", `"groups":["a"],"hasgroups":false`, `["a"]`},
		{"groups", `"_claim_names":{"groups":"src1"}`, "truncated"},
		{"groups", `"groups":["a"],"_claim_names":{"groups":"src1"}`, "truncated"},
		{"groups", `"hasgroups":true`, "truncated"},
		{"groups", `"hasgroups":"true"`, "truncated"},
		{"realm_access.roles", `"_claim_names":{"realm_access":"src1"}`, "truncated"},
		{"realm_access.roles", `"realm_access":["a"]`, "invalid claim"},
		{"groups", `"groups":["a",7]`, "invalid claim"},
		{"groups", `"groups":{"a":true}`, "invalid claim"},
		{"groups", groupsClaim(slices.Repeat([]string{"a"}, maxGroups+1)), "1001 groups, want at most 1000"},
		{"groups", groupsClaim(groupNames(500)), "bytes, want at most 16384"},
	} {
		test := newGroupsTest(t, c.claim)
		s, err := test.LoginWithToken(t.Context(), test.token(c.claims))
		got := fmt.Sprintf("%q", s.Groups.Names())
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("the claim %q of %.80s: got %s, want %s", c.claim, c.claims, got, c.want)
		}
	}
}

func TestTokenWithoutTheClaimGetsEveryGroupsDenyAndNoGroupsAllow(t *testing.T) {
	read := func(principal, topic string) msg.ACL {
		return allow(principal, msg.ReadOperation, msg.LiteralACLPattern, topic)
	}
	denial := read("Group:interns", "pay")
	denial.Permission = msg.DenyPermission
	for _, c := range []struct {
		claims  string
		level   int
		unknown bool
		want    string
	}{
		{`"groups":["shop"]`, metadata.UnknownGroupsLevel, true, "own"},
		{`"my groups":null`, metadata.UnknownGroupsLevel, true, "own"},
		{`"my groups":[]`, metadata.UnknownGroupsLevel, false, "own pay"},
		{`"my groups":""`, metadata.UnknownGroupsLevel, false, "own pay"},
		{`"my groups":["shop"]`, metadata.UnknownGroupsLevel, false, "own pay orders"},
		{`"groups":["shop"]`, metadata.UnknownGroupsLevel - 1, false, "own pay"},
	} {
		test := newGroupsTest(t, "my groups", read("User:ann", "own"), read("User:ann", "pay"), read("Group:shop", "orders"), denial)
		test.image = metadatatest.AtLevel(t, c.level).Image() // the rules stay
		s, err := test.LoginWithToken(t.Context(), test.token(c.claims))
		if err != nil {
			t.Fatal(err)
		}
		for holder, groups := range map[string]Groups{
			"a connection": s.ConnectionGroups(), "another node": DecodeGroups(s.Groups.Encode()),
			"a heartbeat": test.GroupsNow(&Client{Groups: s.Groups}), "a list": ParseGroupList(s.Groups.List()),
		} {
			got := slices.DeleteFunc([]string{"own", "pay", "orders"}, func(topic string) bool {
				return !test.Allows(&Client{Principal: s.Principal, Groups: groups}, msg.ReadOperation, msg.TopicACLResource, topic)
			})
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s at level %d, in %s: got the topics %q, want %q", c.claims, c.level, holder, got, c.want)
			}
		}
		for _, got := range []string{test.log.String(), fmt.Sprint(test.Refusals()), s.Groups.DenialNote()} {
			if strings.Contains(got, "my groups") != c.unknown {
				t.Errorf("%s at level %d: got %q, want the claim in it: %t", c.claims, c.level, got, c.unknown)
			}
		}
	}
}

func TestGroupsKeepTheirNamesWhenEncoded(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	name := func() (text string) {
		for range 1 + random.IntN(3) {
			text += []string{"a", "b", ",", " ", "%", "%2C", "\r\n", "\x00", "|", ":", "é", "+"}[random.IntN(12)]
		}
		return text
	}
	for range 500 {
		names := make([]string, random.IntN(20))
		for i := range names {
			names[i] = name()
		}
		g := NewGroups(names...).endingAt(random.Int64N(3) - 1)
		if got := DecodeGroups(g.Encode()); got != g || ParseGroupList(g.List()).list != g.list ||
			strings.ContainsAny(g.list, " \r\n\x00") {
			t.Fatalf("%q: got %+v, want %+v without separators", names, got, g)
		}
		for _, one := range append(names, name(), name(), name()) {
			if got, want := g.includes("Group:"+one), slices.Contains(names, one); got != want {
				t.Fatalf("%q in %q: got %v, want %v", one, names, got, want)
			}
		}
	}
}

func TestDerivedSessionsKeepDenialsOfGroupsAndLoseTheirGrants(t *testing.T) {
	const read, literal, topic = msg.ReadOperation, msg.LiteralACLPattern, msg.TopicACLResource
	test := newGroupsTest(t, "groups", allow("Group:shop", msg.AllOperations, literal, "orders"),
		allow("User:ann", read, msg.PrefixedACLPattern, "hr."), deny("Group:interns", read, literal, "hr.pay"))
	login, err := test.LoginWithToken(t.Context(), test.token(`"groups":["shop","interns"]`))
	if err != nil {
		t.Fatal(err)
	}
	end := test.now.Now().Add(time.Hour)
	test.apply(metadata.TokenIssued{DelegationToken: msg.DelegationToken{ID: "t", Owner: "User:ann", Requester: SessionRequester(login),
		Expires: end, MaxExpires: end, Groups: login.Groups.Encode()}})
	token, _ := test.image.Security().Token("t")
	c, reported := &Client{Principal: User("ann"), Groups: DecodeGroups(token.Groups)}, 0
	test.OnChange(func() { reported++ })
	expect := func(when string, granted bool) {
		t.Helper()
		got := []bool{test.Allows(c, read, topic, "orders"), test.AllowsAny(c, msg.WriteOperation, topic),
			len(test.PreviewEnforced().Operations(c, topic, "orders")) > 0, test.GroupsNow(c) == NewGroups("shop", "interns"),
			test.Allows(c, read, topic, "hr.staff"), test.Allows(c, read, topic, "hr.pay")}
		if want := []bool{granted, granted, granted, granted, true, false}; !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	test.now.Advance(time.Minute - time.Millisecond)
	expect("before the token expires", true)
	test.now.Advance(time.Millisecond)
	expect("afterwards", false)
	if reported != 1 {
		t.Errorf("got %d reports of a change, want 1, so that cached decisions end", reported)
	}
	for _, want := range []string{`"acl_principal":"Group:interns"`, "the identity provider's token has expired"} {
		if !strings.Contains(test.log.String(), want) {
			t.Errorf("got the log %s, want %s", test.log.String(), want)
		}
	}
	if got := test.Refusals()[0].Groups; !slices.Equal(got, []string{"interns", "shop"}) {
		t.Errorf("got a refusal with the groups %q, want interns and shop", got)
	}
}

func TestConnectionsHaveTheSameGroupsForEachToken(t *testing.T) {
	end := time.Unix(1e9, 0)
	groups := NewGroups("shop").endingAt(end.UnixMilli())
	if got := (Session{Groups: groups, Expires: end}).ConnectionGroups(); got != NewGroups("shop") {
		t.Errorf("a session that ends with its token: got %+v, want groups without an end", got)
	}
	if got := (Session{Groups: groups, Expires: end.Add(time.Hour)}).ConnectionGroups(); got != groups {
		t.Errorf("a session that outlasts its token: got %+v, want %+v", got, groups)
	}
}

// newTeams returns an authority in which 1,000 users and, if wanted, 1,000 groups may read a prefix each. ann may read topic-0100 and
// shared. All the groups may read shared.
func newTeams(t testing.TB, withGroups bool) *groupsTest {
	acls := []msg.ACL{allow("User:ann", msg.ReadOperation, msg.PrefixedACLPattern, "topic-0100"),
		allow("User:ann", msg.ReadOperation, msg.LiteralACLPattern, "shared")}
	for i, group := range groupNames(1000) {
		prefix := fmt.Sprintf("topic-%04d", i)
		acls = append(acls, allow(fmt.Sprint("User:u", i), msg.ReadOperation, msg.PrefixedACLPattern, prefix))
		if withGroups {
			acls = append(acls, allow("Group:"+group, msg.ReadOperation, msg.PrefixedACLPattern, prefix),
				allow("Group:"+group, msg.ReadOperation, msg.LiteralACLPattern, "shared"))
		}
	}
	return newGroupsTest(t, "groups", acls...)
}

func (test *groupsTest) clientIn(groups int) *Client {
	s, err := test.LoginWithToken(test.Context(), test.token(groupsClaim(groupNames(groups))))
	if err != nil {
		test.Fatal(err)
	}
	return &Client{Principal: s.Principal, Groups: s.Groups}
}

func TestDecisionsForGroupsAllocateNothing(t *testing.T) {
	test := newTeams(t, true)
	c := test.clientIn(200)
	for _, topic := range []string{"topic-0199-eu", "shared"} {
		allowed := false
		n := testing.AllocsPerRun(20, func() { allowed = test.Allows(c, msg.ReadOperation, msg.TopicACLResource, topic) })
		if n != 0 || !allowed {
			t.Errorf("%s: got allowed %v with %v allocations, want true with 0", topic, allowed, n)
		}
	}
}

func BenchmarkGroups(b *testing.B) {
	for _, c := range []struct {
		name, topic string
		groupACLs   bool
	}{{name: "no ACLs for groups"}, {name: "one group per topic", groupACLs: true}, {"1000 groups per topic", "shared", true}} {
		test, topic := newTeams(b, c.groupACLs), cmp.Or(c.topic, "topic-0100-eu")
		test.o.Clock = clock.System() // reading it is part of the cost
		test.now = clock.NewVirtual(time.Now().Add(time.Hour))
		for _, groups := range []int{0, 200} {
			b.Run(fmt.Sprintf("decision/%s/%d in the token", c.name, groups), func(b *testing.B) {
				client := test.clientIn(groups)
				b.ReportAllocs()
				for b.Loop() {
					if !test.Allows(client, msg.ReadOperation, msg.TopicACLResource, topic) {
						b.Fatal("got a denial, want none")
					}
				}
			})
		}
	}
	for _, groups := range []int{0, 200} {
		b.Run(fmt.Sprintf("authentication/%d in the token", groups), func(b *testing.B) {
			test := newGroupsTest(b, "groups")
			token := test.token(groupsClaim(groupNames(groups)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := test.LoginWithToken(b.Context(), token); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
