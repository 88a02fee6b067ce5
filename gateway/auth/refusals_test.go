package auth

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

func TestOnePrincipalsDenialsDisplaceOnlyItsOwnAndAreCounted(t *testing.T) {
	r := newRefusals(clock.System(), zerolog.Nop())
	r.add(&Client{Principal: User("ann")}, msg.ReadOperation, msg.TopicACLResource, "orders")
	for i := range maxRefusals + 99 {
		r.add(&Client{Principal: User("bob")}, msg.ReadOperation, msg.TopicACLResource, fmt.Sprint(i))
	}
	kept, dropped := map[string]int{}, map[string]int64{}
	for _, one := range r.list() {
		kept[one.Principal]++
		dropped[one.Principal] += one.Dropped
	}
	if got, want := fmt.Sprint(kept, dropped), "map[User:ann:1 User:bob:999] map[User:ann:0 User:bob:100]"; got != want {
		t.Errorf("kept and dropped: got %s, want %s", got, want)
	}
}

func TestOnePrincipalsDenialsKeepNoOthersOutOfTheLog(t *testing.T) {
	test, now := newPolicyTest(t, nil), clock.NewVirtual(time.Unix(1e9, 0))
	test.refused = newRefusals(now, test.o.Log)
	test.setMode(On)
	expect := func(what, want string) {
		t.Helper()
		if got := test.log.String(); !strings.Contains(got, want) {
			t.Errorf("%s: got the log %q, want %s", what, got, want)
		}
		test.log.Reset()
	}
	for i := range refusalsPerSecond + 5 {
		test.reads(fmt.Sprint(i))
	}
	test.reads("omitted")
	test.log.Reset()
	test.Allows(&Client{Principal: User("bob")}, msg.ReadOperation, msg.TopicACLResource, "payroll")
	expect("another principal's denial", "payroll")
	now.Advance(time.Second)
	test.reads("omitted")
	expect("the repeat of a denial that had no line", "omitted")
	now.Advance(time.Minute)
	expect("the number of omitted lines", `"not_logged":5`)
}
