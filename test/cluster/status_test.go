package cluster

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/http/rest"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/poll"
)

// diskUse is the size of some logs. It is a range, since the zeros allocated at the end of a file look like those that end a record.
type diskUse struct {
	logs        int
	least, most int64
}

func (d diskUse) plus(e diskUse) diskUse {
	return diskUse{d.logs + e.logs, d.least + e.least, d.most + e.most}
}

// unreported is how far the size of a log may be behind. Raft's own entries are counted only with the next record, and the records of
// these tests are larger than this.
const unreported = 2 << 10

func (d diskUse) check(what string, got int64) error {
	if got < d.least-int64(d.logs)*unreported || got > d.most {
		return fmt.Errorf("%s: got %d bytes, want %d to %d as on the disk", what, got, d.least, d.most)
	}
	return nil
}

var segmentName = regexp.MustCompile(`^\d{20}[^.]*$`)

// onDisk measures the logs whose directories match a pattern. Files that vanish meanwhile only cause another attempt.
func (n *Node) onDisk(pattern string) (use diskUse) {
	for _, disk := range n.Disks {
		dirs, _ := filepath.Glob(filepath.Join(disk, "partitions", pattern))
		use.logs += len(dirs)
		files, _ := filepath.Glob(filepath.Join(disk, "partitions", pattern, "*"))
		for _, path := range files {
			if segmentName.MatchString(filepath.Base(path)) {
				content, _ := os.ReadFile(path)
				written := len(bytes.TrimRight(content, "\x00"))
				use = use.plus(diskUse{least: int64(written), most: int64(min(len(content), written+32))})
			}
		}
	}
	return use
}

type listedTopic struct {
	Topic, ID  string
	Partitions int
	Bytes      int64
}

// checkReports compares what commands and console report of a healthy cluster with its processes and files.
func (m *monitored) checkReports() error {
	var status overview.Cluster
	var topics []listedTopic
	var page console.Cluster
	var pageTopics []console.Topic
	if err := cmp.Or(m.decode("cluster status", &status), m.decode("topic list", &topics),
		m.Node(1).decode("/console/api/cluster", &page), m.Node(1).decode("/console/api/topics", &pageTopics)); err != nil {
		return err
	}
	running := m.running()
	if len(status.Nodes) != len(running) || len(page.Nodes) != len(running) || len(pageTopics) != len(topics) ||
		status.Leaderless+status.UnderReplicated+len(status.Moves)+len(page.Troubled)+len(status.Faults) > 0 {
		return fmt.Errorf("got %+v, and in the console %+v, want %d nodes, %d topics and no trouble", status, page,
			len(running), len(topics))
	}
	var first error
	for i, n := range running {
		var use diskUse
		for _, topic := range topics {
			use = use.plus(n.onDisk(topic.ID + "-*"))
		}
		all := n.onDisk("*") // with the metadata log
		for _, got := range []overview.Node{status.Nodes[i], page.Nodes[i].Node} {
			if got.ID != n.ID || !strings.HasPrefix(got.State, overview.Alive) || got.Replicas != all.logs-1 || len(got.Sick) > 0 {
				return fmt.Errorf("got %+v, want node %d alive with %d replicas", got, n.ID, all.logs-1)
			}
		}
		first = cmp.Or(first, use.check(fmt.Sprint("the status of node ", n.ID), status.Nodes[i].Bytes),
			all.check(fmt.Sprint("the console's node ", n.ID), page.Nodes[i].Bytes))
	}
	for i, topic := range topics {
		var use, largest diskUse // the command goes by the leaders, and the console by the largest replicas
		for number, p := range m.admin.partitions(m.t, topic.Topic) {
			var replicas []diskUse
			for _, n := range running {
				replicas = append(replicas, n.onDisk(fmt.Sprint(topic.ID, "-", number)))
			}
			largest = largest.plus(slices.MaxFunc(replicas, func(a, b diskUse) int { return cmp.Compare(a.most, b.most) }))
			if p.Leader > 0 {
				use = use.plus(m.Node(p.Leader).onDisk(fmt.Sprint(topic.ID, "-", number)))
			}
		}
		first = cmp.Or(first, use.check("the list's "+topic.Topic, topic.Bytes),
			largest.check("the console's "+topic.Topic, pageTopics[i].Bytes))
	}
	return first
}

func (n *Node) decode(path string, into any) error {
	if status, body := n.get(path); status != 200 || json.Unmarshal([]byte(body), into) != nil {
		return fmt.Errorf("GET %s: got %d with %q, want JSON", path, status, body)
	}
	return nil
}

// Without a majority nobody is fenced, so the last node has only its links to go by.
func TestStatusOfTheLastNodeHasNoDeadOneInAnISR(t *testing.T) {
	t.Parallel()
	c := Start(t, Direct(), Room(0))
	adm, last := admin(t, c), c.Node(1)
	for topic, replicas := range map[string]int{"orders": 3, "single": 1} {
		_, err := adm.CreateTopic(t.Context(), 3, int16(replicas), nil, topic)
		must(t, err)
		poll.Until(t, "all replicas are in sync", func() bool { return adm.isReplicated(t, topic, replicas) })
	}
	c.Node(2).Kill()
	c.Node(3).Kill()
	poll.NoError(t, func() error {
		meta, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), adm.raw.Broker(1))
		if err != nil {
			return err
		}
		leaderless := 0.0
		for _, topic := range meta.Topics {
			for _, p := range topic.Partitions {
				var overHTTP struct{ Replicas []rest.Replica }
				err := last.decode(fmt.Sprintf("/topics/%s/partitions/%d", *topic.Topic, p.Partition), &overHTTP)
				if err != nil || slices.Max(append(p.ISR, 1)) > 1 ||
					slices.ContainsFunc(overHTTP.Replicas, func(r rest.Replica) bool { return r.InSync && r.Broker > 1 }) {
					return fmt.Errorf("%s: got the ISR %v, and by HTTP %+v, %v; want at most node 1", *topic.Topic, p.ISR, overHTTP, err)
				}
				if p.Leader < 0 {
					leaderless++
				}
			}
		}
		if got := last.metrics(t)["troupe_partitions_offline"]; got != leaderless {
			return fmt.Errorf("got %v offline partitions in the metrics, want %v as in the metadata", got, leaderless)
		}
		return nil
	})
}
