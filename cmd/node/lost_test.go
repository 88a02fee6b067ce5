package node

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestPartitionsOfAReplacedSecondDiskAreLost(t *testing.T) {
	t.Parallel()
	base := t.TempDir()
	o := options(t, filepath.Join(base, "a"))
	o.Static = map[string]string{"offsets.topic.num.partitions": "1"}
	startWith := func(disk string) *Node {
		o.OtherDirs = []string{filepath.Join(base, disk)}
		return start(t, o)
	}
	n := startWith("old")
	createTopic(t, n, "t", 4)
	c, offsets := client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner())), kadm.Offsets{}
	for p := range int32(4) {
		offsets.AddOffset("t", p, 2, -1)
		if err := errors.Join(produceTo(t, c, p, "old"), produceTo(t, c, p, "old")); err != nil {
			t.Fatal(err)
		}
	}
	lost := placed(t, n)["old"]
	slices.Sort(lost)
	stop(t, n)

	n = startWith("new")
	c = client(t, n, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := kadm.NewClient(c).CommitAllOffsets(t.Context(), "g", offsets); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Millisecond) // the resolution of a commit's time
	for i, route := range []string{"recover-lost", "recover-unsafe?node=1"} {
		want := fmt.Sprintf(`[{"topic":"t","partition":%d,"nodes":[1],"placeholders":[1]}`, lost[i])
		if _, got := get(t, n, "/admin/lost-partitions"); !strings.HasPrefix(strings.Join(strings.Fields(got), ""), want) {
			t.Fatalf("got the lost partitions %s, want them to begin with %s", got, want)
		}
		resp, err := http.Post(fmt.Sprintf("http://%s/admin/partitions/t/%d/%s", n.HTTPAddr(), lost[i], route), "", nil)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: got %v and %v, want status 200", route, resp, err)
		}
		if err := errors.Join(resp.Body.Close(), produceTo(t, c, lost[i], "new")); err != nil {
			t.Fatal(err)
		}
	}
	stop(t, n)

	o.OtherDirs = append(o.OtherDirs, filepath.Join(base, "old"))
	adm := kadm.NewClient(client(t, start(t, o)))
	committed, errFetch := adm.FetchOffsets(t.Context(), "g")
	ends, errList := adm.ListEndOffsets(t.Context(), "t")
	for p := range int32(4) {
		got, want := [2]int64{committed["t"][p].At, ends["t"][p].Offset}, [2]int64{2, 2}
		if slices.Contains(lost, p) {
			want = [2]int64{0, 1}
		}
		if got != want {
			t.Errorf("partition %d: got the committed and end offsets %v (%v), want %v", p, got, errors.Join(errFetch, errList), want)
		}
	}
}

// The node is node 1, and the partition has one replica.
func TestOnlyCopiesThatReplaceAReplicaCountAsRepairs(t *testing.T) {
	n, id := unstarted(t), msg.TopicPartition{Topic: msg.TopicID{7}}
	register := func(node msg.NodeID, directory string) metadata.Record {
		return metadata.NodeRegistered{Registration: msg.Registration{ID: node, Directory: directory}}
	}
	for name, tt := range map[string]struct {
		on     msg.NodeID
		change metadata.Record
		want   bool
	}{
		"a decommission":  {2, metadata.NodeLeaving{Node: 2, Leaving: true}, false},
		"a deleted topic": {1, metadata.TopicDeleted{ID: id.Topic}, false},
		"its own replica": {1, register(1, "d"), true},
		"a dead node":     {2, metadata.NodeFenced{Node: 2}, true},
		"a replaced disk": {2, register(2, "new"), true},
	} {
		n.image.Store(metadatatest.New(t).Nodes(2).Topic("t", id.Topic, 1, tt.on).Apply(tt.change).Image())
		if got, ofMetadata := n.isDegraded(id), n.isDegraded(metadataPartition); got != tt.want || !ofMetadata {
			t.Errorf("%s: got %t, and %t for the metadata log, want %t and true", name, got, ofMetadata, tt.want)
		}
	}
}
