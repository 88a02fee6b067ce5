//go:build e2e

package console

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

func TestNodeSearchesAndCutsTheListOfTopics(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1))
	cl := connectToNode1(t, c)
	for name, ms := range map[string]string{"audit": "-1", "old-Orders": "60000", "orders": "86400000"} {
		if _, err := franz.CreateTopic(t.Context(), cl, 2, 1, map[string]*string{"retention.ms": &ms}, name); err != nil {
			t.Fatal(err)
		}
	}
	if err := cl.ProduceSync(t.Context(), kgo.StringRecord("order")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	for query, want := range map[string]string{
		"find=ORD": "old-Orders 0 60000\norders 1 86400000\n", "find=ord&limit=1": "old-Orders 0 60000\n", "find=none": "",
	} {
		got := ""
		for _, topic := range get[[]console.Topic](t, c, "topics?"+query) {
			got += fmt.Sprintln(topic.Name, topic.Records, topic.RetentionMs)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}
