package restore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/points"
)

// pointOf parses four characters: the cluster, the number of its ancestors, the id of topic t, and that topic's end.
func pointOf(t *testing.T, text string) *Point {
	id, minID := msg.TopicID{text[2]}, fmt.Sprint(1+int(text[1]-'0')*skippedSchemaIDs)
	image := metadatatest.New(t).Topic("t", id, 1).Apply(metadata.SetConfig(msg.BrokerResource, "", configs.MinSchemaID, minID)).Image()
	return &Point{msg.RestorePoint{ID: text, Cluster: text[:1]}, &points.Root{}, image,
		map[msg.TopicID][]msg.PointPartition{id: {{ForkPoint: msg.ForkPoint{End: int64(text[3])}}}}}
}

func TestNewestPointIsTakenOnlyFromOneHistory(t *testing.T) {
	for name, c := range map[string]struct {
		among          choice
		points, listed string
	}{
		"one cluster":                 {choice{}, "A0x1 A0x2 A0y1", ""},
		"a succession":                {choice{topic: "t", cluster: "C"}, "A0x1 A0x5 B1x2 C2x3", ""},
		"the original has returned":   {choice{}, "A0x1 B1x4 B1x5 A0x2", "A0x2 B1x5 A0x1"},
		"and its old points expired":  {choice{}, "B1x5 A0x2", "A0x2 B1x5"},
		"both run":                    {choice{}, "B1x5 A0x2 B1x6", "B1x6 A0x2 B1x5"},
		"two restores of one cluster": {choice{}, "B1x5 C1x6", "C1x6 B1x5"},
		"a drill has adopted":         {choice{cluster: "A"}, "A0x1 B1x1", "B1x1 A0x1"},
		"a clock was ahead":           {choice{}, "A0x1 A0x5 A0x2 A0x3", "A0x3 A0x5 A0x1"},
		"the topic was created again": {choice{topic: "t"}, "A0x4 A0x5 A0y1", "A0y1 A0x5"},
		"and a time has chosen one":   {choice{topic: "t", anyID: true}, "A0x5 A0y1", ""},
	} {
		for _, text := range slices.Backward(strings.Fields(c.points)) {
			c.among.add(pointOf(t, text))
		}
		var listed []string
		for _, line := range strings.Split(fmt.Sprint(c.among.check()), "\n  ")[1:] {
			listed = append(listed, line[:4])
		}
		if got := strings.Join(listed, " "); got != c.listed {
			t.Errorf("%s: got the choices %q, want %q", name, got, c.listed)
		}
	}
}
