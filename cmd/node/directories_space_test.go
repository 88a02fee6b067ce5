package node

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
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
	err := meter{n: n, last: &measurement{}}.read(q)
	if err != nil || !slices.Equal(q.Metrics, want) {
		t.Errorf("the console got %v and the error %v, want %v", q.Metrics, err, want)
	}
}
