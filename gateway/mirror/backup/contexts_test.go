//troupe:norace

package backup

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/schema/catalog"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

func TestBackupWarnsOfSchemasInAnotherContext(t *testing.T) {
	registry := catalog.Of([]*catalog.Version{{Subject: "places-value", Version: 1, ID: 1, Schema: `"string"`},
		{Subject: ":.hr:staff-value", Version: 1, ID: 1, Schema: `"int"`}})
	for topic, want := range map[string]bool{"places": false, "staff": true} {
		var says strings.Builder
		warnOfContexts(&says, topic, registry, []schemaid.ID{{Number: 1}})
		if got := strings.Contains(says.String(), ":.hr:staff-value"); got != want {
			t.Errorf("%s: got %q, want a warning: %t", topic, &says, want)
		}
	}
}
