package link

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/mirror/importer"
)

func TestOffsetsToSetAfterARewindSkipNoRecord(t *testing.T) {
	g := importer.OwnGroup{Name: "audit", Offsets: []kadm.Offset{{Topic: "rewound", At: 4}, {Topic: "rewound", Partition: 1, At: 25},
		{Topic: "rewound", Partition: 2, At: 25}, {Topic: "anew", At: 25}}}
	got := describeLostOffsets(g, "the rewind", map[string][]int64{"rewound": {10, 10}, "anew": nil})
	if want := "\nrewound,0,4\nrewound,1,10\nrewound,2,0\nanew,0,0"; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}
