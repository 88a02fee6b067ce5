package streams

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// Topology describes the steps of an application. It must not be changed once it runs, and building it is not safe for concurrent use.
type Topology struct {
	name    string
	sources []*source
	stores  []*storeSpec
	// outputs are the topics of the application's owner that steps write to.
	outputs []string
	names   map[string]bool
	nodes   []node
	errs    []error
	// needsWatermarks is set if a repartition topic feeds a step that goes by event time.
	needsWatermarks bool
	// closesByTime is set if any step has windows or timers. Otherwise watermarks only order records.
	closesByTime bool
}

// source is a topic that tasks read.
type source struct {
	topic string
	// feeder is set for a repartition topic. It is a source of the part that writes it.
	feeder *source
	// step is the name of the step that writes a repartition topic.
	step string
	// isTable gives its records precedence over others with the same time.
	isTable bool
	// table is the state of the TableFrom that reads it.
	table      *storeSpec
	newDecoder func() decoder
	// joined leads to the source that stands for the part.
	joined *source
	// feeds has the steps, in any part, whose state its records change. partners are the sources whose keys meet its own in a step.
	feeds    []*storeSpec
	partners []*source
	// isKeyed is set if a step of its own part goes by its keys, and isLookedUp if it feeds a table with which a stream is joined.
	isKeyed, isLookedUp bool
}

func (s *source) root() *source {
	for s.joined != nil {
		s = s.joined
	}
	return s
}

// connect puts two sources into one part.
func (s *source) connect(other *source) {
	if a, b := s.root(), other.root(); a != b {
		b.joined = a
	}
}

// storeSpec describes the state of a step.
type storeSpec struct {
	name  string
	index int
	// topic is the changelog. A global table has no source, and its topic is the one that it copies.
	topic  string
	source *source
	// kind says how the state is to be read. Another one can't continue it.
	kind string
	// isRepartitioned is set for the table of a RepartitionedTableFrom.
	isRepartitioned bool
	// settle handles what has become due, such as windows that have closed. It may be nil.
	settle func(*task, *state)
	// resume looks at state that was restored, before any record. It may be nil.
	resume func(*state)
	// followsTime is set if the state's first clock is the step's stream time. In silence, it stays behind by the delay of its input.
	followsTime bool
	delay       int64
	// With watermarks, the step stays behind by hold, that of its input. An entry of dueIndex has its result dueAfter its time.
	hold, dueAfter int64
	dueIndex       index
	keys           keyFormat
	// hasRanges is set if the keys of its entries begin with a keyRange.
	hasRanges bool
	// isEmpty is set for a Processor without a store and timers.
	isEmpty bool
}

const tableKind, processorKind = "table", "processor"

// node is a box of the diagram.
type node struct {
	label   string
	isTopic bool
	inputs  []int
	// source is set for a topic that tasks read, and isLookup for the join of a stream with a table.
	source   *source
	isLookup bool
	// keepsNullKeys is set if a later step has results for records without a key.
	keepsNullKeys bool
}

var validName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9._-]{0,99}$`)

// NewTopology creates the topology of an application. Its name is that of the consumer group, and begins those of the internal topics.
func NewTopology(application string) *Topology {
	t := &Topology{name: application, names: map[string]bool{}}
	t.checkName("an application", application)
	return t
}

func (t *Topology) reject(format string, args ...any) {
	t.errs = append(t.errs, fmt.Errorf(format, args...))
}

func (t *Topology) checkName(of, name string) {
	if !validName.MatchString(name) {
		t.reject("invalid name of %s: got %q, want 1 to 100 letters, digits, '.', '_' and '-', beginning with a letter or a digit",
			of, name)
	}
}

// claimName reserves the name of a step that has an internal topic or state.
func (t *Topology) claimName(name string) {
	t.checkName("a step", name)
	if t.names[name] {
		t.reject("two steps have the name %q: give each its own", name)
	}
	t.names[name] = true
}

func (t *Topology) addSource(s *source) *source {
	t.checkUnread(s.topic)
	t.sources = append(t.sources, s)
	return s
}

func (t *Topology) hasSource(topic string) bool {
	return slices.ContainsFunc(t.sources, func(s *source) bool { return s.topic == topic })
}

const changelogSuffix, repartitionSuffix = "-changelog", "-repartition"

func (t *Topology) internalTopic(step, suffix string) string { return t.name + "-" + step + suffix }

func (t *Topology) checkUnread(topic string) {
	if t.hasSource(topic) || slices.ContainsFunc(t.stores, func(s *storeSpec) bool { return s.topic == topic }) {
		t.reject("topic %s is read twice: read it once, and pass the result to several steps", topic)
	}
}

func (t *Topology) addStore(name, kind string, in *source) *storeSpec {
	t.claimName(name)
	s := &storeSpec{name: name, index: len(t.stores), topic: t.internalTopic(name, changelogSuffix), source: in, kind: kind}
	t.stores = append(t.stores, s)
	return s
}

func (t *Topology) addNode(label string, inputs ...int) int {
	t.nodes = append(t.nodes, node{label: label, inputs: inputs})
	return len(t.nodes) - 1
}

func (t *Topology) addTopicNode(topic string, inputs ...int) int {
	n := t.addNode(topic, inputs...)
	t.nodes[n].isTopic = true
	return n
}

// keepNullKeys has the repartitioning before a left or outer join pass on records without a key.
func (t *Topology) keepNullKeys(join int, kind joinKind) {
	for n := range t.upstream(join) {
		t.nodes[n].keepsNullKeys = t.nodes[n].keepsNullKeys || kind.left
	}
}

func (t *Topology) addOutput(topic string, from int) {
	t.outputs = append(t.outputs, topic)
	t.addTopicNode(topic, from)
}

// String returns the topology as a Mermaid flowchart, which GitHub and many editors draw.
func (t *Topology) String() string {
	var text strings.Builder
	text.WriteString("flowchart TD\n")
	escape := strings.NewReplacer(`"`, "#quot;", "#", "#35;", "<", "#lt;", "\n", " ").Replace
	for n, box := range t.nodes {
		shape := `  n%d["%s"]`
		if box.isTopic {
			shape = `  n%d[("%s")]`
		}
		fmt.Fprintf(&text, shape+"\n", n, escape(box.label))
		for _, from := range box.inputs {
			fmt.Fprintf(&text, "  n%d --> n%d\n", from, n)
		}
	}
	return text.String()
}

// part is sources that are merged or joined, with the state of the steps behind them.
type part struct {
	sources []*source
	stores  []*storeSpec
	// repartitions is set if a step writes to a repartition topic.
	repartitions bool
	// route has the repartition topics that the part reads, and those that its records pass through later.
	route []*source
	// feeders has for each repartition topic that it reads the parts whose records reach that, unless the part itself is one of them.
	feeders map[*source][]*part
}

// parts checks the topology, and returns its parts.
func (t *Topology) parts() ([]*part, error) {
	if err := errors.Join(t.errs...); err != nil {
		return nil, fmt.Errorf("invalid topology %s: %w", t.name, err)
	}
	if len(t.sources) == 0 {
		return nil, fmt.Errorf("invalid topology %s: it reads no topic; begin with From or TableFrom", t.name)
	}
	var parts []*part
	byRoot := map[*source]*part{}
	for _, s := range t.sources {
		if byRoot[s.root()] == nil {
			byRoot[s.root()] = &part{feeders: map[*source][]*part{}}
			parts = append(parts, byRoot[s.root()])
		}
		byRoot[s.root()].sources = append(byRoot[s.root()].sources, s)
	}
	for _, s := range t.sources {
		if s.feeder != nil {
			own, feeders := byRoot[s.root()], appendFeeders(nil, s, byRoot)
			if feeders[0].repartitions = true; !slices.Contains(feeders, own) {
				own.feeders[s] = feeders
			}
			for _, p := range parts {
				if p == own || slices.Contains(feeders, p) {
					p.route = append(p.route, s)
				}
			}
		}
	}
	for _, s := range t.stores {
		if s.source != nil {
			byRoot[s.source.root()].stores = append(byRoot[s.source.root()].stores, s)
		}
	}
	return parts, nil
}

// appendFeeders appends the parts whose records reach a source through repartition topics, beginning with the one that writes it.
func appendFeeders(found []*part, s *source, byRoot map[*source]*part) []*part {
	if s.feeder == nil || slices.Contains(found, byRoot[s.feeder.root()]) {
		return found
	}
	p := byRoot[s.feeder.root()]
	found = append(found, p)
	for _, earlier := range p.sources {
		found = appendFeeders(found, earlier, byRoot)
	}
	return found
}

func (p *part) writes(repartitioned *source) bool {
	return repartitioned.feeder.root() == p.sources[0].root()
}

func (p *part) topics() (names []string) {
	for _, s := range p.sources {
		names = append(names, s.topic)
	}
	return names
}
