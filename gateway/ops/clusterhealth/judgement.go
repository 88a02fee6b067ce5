package clusterhealth

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

// Fault is one difference between what should be and what is.
type Fault struct {
	Cause    Cause  `json:"cause"`
	Severity string `json:"severity"`
	// Node is -1 if the fault is not that of one node.
	Node msg.NodeID `json:"node"`
	// Partitions counts those that are affected, if the cause is about partitions.
	Partitions int `json:"partitions,omitempty"`
	// BlocksRestart means that restarting a node could make partitions unavailable, so `troupe cluster check` fails.
	BlocksRestart bool   `json:"blocks_restart"`
	Text          string `json:"text"`
	// Remedy has commands in backticks. They can be run as they are.
	Remedy string `json:"remedy"`
}

// String returns the fault and its remedy as one line.
func (f Fault) String() string {
	if strings.Contains(f.Text, isSick) {
		return f.Text + "; " + f.Remedy
	}
	return f.Text + ": " + f.Remedy
}

// InDirectory returns a fault with the cause OfflineDisk that names its directory. Nodes don't tell each other their paths.
func (f Fault) InDirectory(path string) Fault {
	f.Text = strings.Replace(f.Text, "a data directory", "data directory "+path, 1)
	return f
}

// Judgement collects faults by cause and node. The zero value has none.
type Judgement struct {
	// LedUnderReplicated and LedUnderMinISR count the partitions that the observer leads, so that their sums over all nodes are those of
	// the cluster.
	LedUnderReplicated, LedUnderMinISR int

	entries map[subject]*entry
}

type subject struct {
	cause Cause
	node  msg.NodeID
}

type entry struct {
	kind       kind
	blocks     bool
	partitions int
	// stopping is set if the node of a NodeDown still runs.
	stopping bool
	// tooOld is set if the feature level was raised without the node of a NodeDown. If it still runs, it serves by outdated metadata.
	tooOld bool
	// examples has the first affected partition of each topic.
	examples []example
	// peers are the other ends of a fault between nodes. Those of a defect are unknown if an earlier release reports it.
	peers []msg.NodeID
}

type example struct {
	topic  string
	number int32
}

func (j *Judgement) entry(cause Cause, node msg.NodeID) *entry {
	if j.entries == nil {
		j.entries = map[subject]*entry{}
	}
	at := subject{cause, node}
	if j.entries[at] == nil {
		k := cause.kind()
		j.entries[at] = &entry{kind: k, blocks: k.blocks}
	}
	return j.entries[at]
}

// AddNode adds a fault of a node, or with msg.NoNode one of the cluster.
func (j *Judgement) AddNode(cause Cause, node msg.NodeID) { j.entry(cause, node) }

// AddHealth adds what nodes of every release report of themselves.
func (j *Judgement) AddHealth(node msg.NodeID, sick []string, clockUnconfirmed, corrupt bool) {
	for _, cause := range sick {
		j.AddNode(Cause(cause), node)
	}
	if clockUnconfirmed {
		j.AddNode(ClockUnconfirmed, node)
	}
	if corrupt {
		j.AddNode(CorruptLog, node)
	}
}

// AddPartition adds a fault of a replica, or with msg.NoNode one of its partition. Those of one topic must be added in a row.
func (j *Judgement) AddPartition(cause Cause, node msg.NodeID, topic string, number int32, blocksRestart bool) {
	e := j.entry(cause, node)
	e.partitions++
	e.blocks = e.blocks || blocksRestart
	if len(e.examples) == 0 || e.examples[len(e.examples)-1].topic != topic {
		e.examples = append(e.examples, example{topic, number})
	}
}

// Count returns how many nodes, partitions or replicas have a fault with this cause.
func (j *Judgement) Count(cause Cause) (n int) {
	for at, e := range j.entries {
		if at.cause == cause {
			n += max(e.partitions, 1)
		}
	}
	return n
}

// Faults returns the faults, sorted and never nil. They name only the topics that the reader sees, and count the partitions of all.
func (j *Judgement) Faults(sees func(topic string) bool) []Fault {
	all := []Fault{}
	for at, e := range j.entries {
		k, words := e.kind, e.placeholders(at.node, sees)
		if e.stopping {
			k.text, k.remedy = "node {node} is stopping", "start it again, and stop no other node until it is back"
		}
		if e.tooOld {
			k.text = "node {node} is down, or still runs a release that is too old for the cluster"
			k.remedy = "stop it, and start it with this release; if it is gone for good, see docs/recover/failures.md#a-lost-node"
		}
		all = append(all, Fault{at.cause, k.severity, at.node, e.partitions, e.blocks, words.Replace(k.text), words.Replace(k.remedy)})
	}
	Sort(all)
	return all
}

// Sort puts causes before their effects, which is also the order in which to apply the remedies.
func Sort(all []Fault) {
	slices.SortStableFunc(all, func(a, b Fault) int {
		return cmp.Or(cmp.Compare(a.Cause.rank(), b.Cause.rank()), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.Node, b.Node))
	})
}

// namedTopics is how many topics a fault names.
const namedTopics = 5

// placeholders fills in those of a kind's text and remedy.
func (e *entry) placeholders(node msg.NodeID, sees func(string) bool) *strings.Replacer {
	var names []string
	describe := "the description of a partition"
	for _, x := range e.examples {
		if len(names) == namedTopics || !sees(x.topic) {
			continue
		}
		if len(names) == 0 {
			describe = shellword.Command("troupe partition describe", fmt.Sprintf("%s:%d", x.topic, x.number))
		}
		names = append(names, x.topic)
	}
	topics := strings.Join(names, ", ")
	switch more := len(e.examples) - len(names); {
	case len(names) == 0:
		topics = wording.Counted(more, "topic")
	case more > 0:
		topics += fmt.Sprintf(" and %d more", more)
	}
	peers, orPeers := "the other nodes", ""
	if len(e.peers) > 0 {
		peers = "node " + strings.ReplaceAll(strings.Trim(fmt.Sprint(e.peers), "[]"), " ", " and node ")
		orPeers = ", or that of " + peers + ","
	}
	return strings.NewReplacer("{node}", fmt.Sprint(node), "{topics}", topics+" ("+wording.Counted(e.partitions, "partition")+")",
		"{describe}", describe, "{include}", e.includeFlags(), "{peers}", peers, "{or peers}", orPeers)
}

// includeFlags names the topics that `troupe partition recover --lost` would otherwise leave offline.
func (e *entry) includeFlags() (flags string) {
	for _, x := range e.examples {
		if x.topic == msg.SchemasTopic || x.topic == msg.TransactionsTopic {
			flags += " --include " + x.topic
		}
	}
	return flags
}
