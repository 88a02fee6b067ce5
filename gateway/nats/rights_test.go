//troupe:norace

package nats

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/manual"
)

func TestDocumentationListsTheRightsOfEveryRequest(t *testing.T) {
	var table strings.Builder
	for _, r := range protocol.Requests() {
		var words []string
		for _, right := range r.Rights {
			words = append(words, auth.OperationName(right.Operation)+" on "+auth.ResourceName(right.Resource))
		}
		line := strings.Join(words, ", ")
		switch {
		case line == "" && r.Note == "":
			t.Errorf("%s needs no right, and has no note that says so", r.Subject)
		case line == "":
			line = r.Note
		case r.Note != "":
			line += " (" + r.Note + ")"
		}
		fmt.Fprintf(&table, "| `%s` | %s |\n", r.Subject, line)
	}
	if !strings.HasSuffix(manual.Read(t, "docs/reference/nats-api.md").Text, "| --- | --- |\n"+table.String()) {
		t.Errorf("the table in docs/reference/nats-api.md is not that of protocol.Requests; replace it with\n%s", table.String())
	}
}

func TestRightsOfGroupRequestsAreThoseOfTheBroker(t *testing.T) {
	for _, r := range protocol.Requests() {
		if r.Kind != protocol.GroupRequest {
			continue
		}
		rule := cmp.Or(groups.Rules[r.Verb], rights.JoinGroup) // that of all requests to share groups
		if want := (protocol.Right{Operation: rule.Operation(), Resource: rule.Resource()}); r.Rights[0] != want {
			t.Errorf("%s: got %v, want %v", r.Subject, r.Rights[0], want)
		}
	}
}
