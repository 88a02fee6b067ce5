package node

import (
	"crypto/rand"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal"
)

func readLoad(n *Node) msg.NodeLoad {
	q := &msg.ReadLoad{}
	q.Done = func(error) {}
	loadReporter{n}.Receive(nil, q)
	return q.Load
}

func TestDirectoriesOnOneFileSystemCountItsSpaceOnce(t *testing.T) {
	disk, base := &fillingDisk{Disk: wal.RealDisk()}, scratch.Dir(t)
	disk.free.Store(108 << 20)
	o := options(t, base+"/a")
	o.OtherDirs, o.Disk, o.Reserve = []string{base + "/b"}, disk, 8<<20
	n := start(t, o)
	if got, want := readLoad(n).Disk, (msg.DiskSpace{Total: 1 << 30, Free: 100 << 20, MaxFree: 100 << 20}); got != want {
		t.Errorf("the balancer got %+v, want %+v", got, want)
	}
	want := []msg.Metric{{Name: "troupe_directory_free_bytes", Value: 108 << 20}, {Name: "troupe_directory_total_bytes", Value: 1 << 30}}
	q := &msg.ReadMetrics{Names: []string{want[0].Name, want[1].Name}}
	answered := make(chan error, 1)
	q.Done = func(err error) { answered <- err }
	n.meter.Reporter().New().Receive(nil, q)
	err := <-answered
	if err != nil || !slices.Equal(q.Metrics, want) {
		t.Errorf("the console got %v and the error %v, want %v", q.Metrics, err, want)
	}
}

func TestReplicaOnAFullDiskIsReportedIfNoOtherDiskHasRoom(t *testing.T) {
	disk, base := &fillingDisk{Disk: wal.RealDisk()}, scratch.Dir(t)
	disk.free.Store(1 << 30)
	o := options(t, base+"/a")
	o.OtherDirs, o.Disk, o.Reserve = []string{base + "/b"}, disk, 8<<20
	n := start(t, o)
	c, value := client(t, n), make([]byte, 100<<10)
	topic, err := kadm.NewClient(c).CreateTopic(t.Context(), 1, 1, nil, "large")
	if err != nil {
		t.Fatal(err)
	}
	rand.Read(value)
	if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: value}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the replica's size", func() bool { return len(readLoad(n).Replicas) > 0 })
	disk.free.Store(o.Reserve)
	if got, want := readLoad(n).NoRoomFor, []msg.TopicPartition{{Topic: msg.TopicID(topic.ID)}}; !slices.Equal(got, want) {
		t.Errorf("got %v reported as without room, want %v", got, want)
	}
}
