package txn

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/wal/record"
)

// startTime is when every test begins.
var startTime = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// coreTest is a core with its surroundings: the log that it writes, the partitions that get markers, and the source of
// producer ids.
type coreTest struct {
	t      *testing.T
	core   *core
	epoch  int32
	now    time.Time
	log    []record.Record
	image  *metadata.Image
	config map[string]string
	// created counts the topics that were created under a name.
	created map[string]byte
	nextID  int64
	noIDs   bool // producer ids can't be had
	// hold keeps markers in held instead of writing them at once.
	hold bool
	held []*delivery
	out  strings.Builder
}

func newCoreTest(t *testing.T) *coreTest {
	s := &coreTest{t: t, now: startTime, image: metadatatest.New(t).Image(), config: map[string]string{}, created: map[string]byte{},
		nextID: 1000}
	s.load()
	s.createTopic("t", 3)
	s.run()
	s.out.Reset()
	return s
}

// load makes another coordinator take over: everything that was written is replayed.
func (s *coreTest) load() {
	s.epoch++
	s.core = newCore(s.epoch)
	for _, r := range s.log {
		if err := s.core.Replay(record.Build([]record.Record{r}, s.now), r); err != nil {
			s.t.Fatal(err)
		}
	}
	s.observe()
	s.core.FinishLoading(s.now)
	s.core.Tick(s.now)
}

func (s *coreTest) observe() {
	set := settingsOf(s.image, 1, s.config)
	set.shares = configs.StateSharesIn(s.config) // a node has them only in its image
	s.core.observe(s.image, set)
}

// TestCore runs the scripts of testdata/core. A producer is written as ID/EPOCH, and a partition as TOPIC-NUMBER. The
// version of the protocol is 2 unless the command has v1.
//
//	init ID [PRODUCER] [timeout=1m]
//	add ID PRODUCER PARTITION... [v1] [verify] [number=N]
//	commit ID PRODUCER [v1], abort ID PRODUCER [v1]
//	kill ID                    an operator aborts the transaction
//	describe ID, list
//	pause, resume              a restore point holds commits, and releases them
//	spend ID                   a producer that has its last epoch
//	hold                       markers are kept from now on
//	write [PARTITION...]       and these are written now, or all
//	fail PARTITION CODE        or this one fails
//	outranked PARTITION EPOCH  or this one has a marker of a coordinator with that epoch
//	renumbered PARTITION N     or this one has given the transaction that number
//	topic NAME=PARTITIONS, drop NAME
//	ids no, ids yes            whether there are new producer ids
//	after 5s                   time passes, and what is due is done when it is due
//	reload                     another coordinator takes over
//	compact                    the log is compacted
//	config name=value
//
// Every command prints the records that are written, the answers, and the markers that are sent.
func TestCore(t *testing.T) {
	datadriven.Walk(t, "testdata/core", func(t *testing.T, path string) {
		s := newCoreTest(t)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.command(d)
			s.run()
			if s.out.Len() == 0 {
				return "nothing\n"
			}
			return s.out.String()
		})
	})
}

func (s *coreTest) command(d *datadriven.TestData) {
	if q := s.parseRequest(d); q != nil {
		name := d.Cmd
		if len(d.CmdArgs) > 0 {
			name += " " + d.CmdArgs[0].Key
		}
		s.ask(name, q)
		return
	}
	switch d.Cmd {
	case "spend":
		s.spendEpochs(d.CmdArgs[0].Key)
	case "hold":
		s.hold = true
	case "write":
		s.deliver(d, nil)
	case "fail":
		s.deliver(d, kerr.ErrorForCode(codeNamed(d.CmdArgs[1].Key)))
	case "outranked":
		for _, m := range s.held {
			for i := range m.request.Markers {
				k := &m.request.Markers[i]
				k.Err, k.LatestCoordinator = kerr.TransactionCoordinatorFenced, int32(number(d.CmdArgs[1].Key))
			}
		}
		s.deliver(d, nil)
	case "renumbered":
		for _, m := range s.held {
			if k := &m.request.Markers[0]; nameOf(m.to) == d.CmdArgs[0].Key {
				k.Err, k.OpenNumber = kerr.ConcurrentTransactions, int64(number(d.CmdArgs[1].Key))
			}
		}
		s.deliver(d, nil)
	case "topic":
		s.createTopic(d.CmdArgs[0].Key, number(d.CmdArgs[0].Vals[0]))
	case "drop":
		s.dropTopic(d.CmdArgs[0].Key)
	case "ids":
		s.noIDs = d.CmdArgs[0].Key == "no"
	case "after":
		d, err := time.ParseDuration(d.CmdArgs[0].Key)
		if err != nil {
			s.t.Fatal(err)
		}
		s.advance(d)
	case "reload":
		s.core.Stop(kerr.NotCoordinator)
		s.run()
		s.held = nil
		s.load()
	case "compact":
		s.compact()
	case "config":
		s.config[d.CmdArgs[0].Key] = d.CmdArgs[0].Vals[0]
		s.observe()
	default:
		s.t.Fatalf("%s: unknown command %s", d.Pos, d.Cmd)
	}
}

// compact keeps the last record of each id, unless the id has expired.
func (s *coreTest) compact() {
	last := map[string]int{}
	for i, r := range s.log {
		last[string(r.Key)] = i
	}
	var kept []record.Record
	for i, r := range s.log {
		if last[string(r.Key)] == i && r.Value != nil {
			kept = append(kept, r)
			fmt.Fprintf(&s.out, "  %s\n", describeRecord(s.t, r))
		}
	}
	s.log = kept
}

// spendEpochs adds a transactional id whose producer has its last epoch.
func (s *coreTest) spendEpochs(id string) {
	s.ask("init "+id, &msg.InitTransactions{Producer: msg.Producer{TransactionalID: id, ID: noID, Epoch: noEpoch}, Timeout: time.Minute})
	s.run()
	t := s.core.transactions[id]
	t.epoch = lastEpoch
	s.core.store(t, t.state)
}

// ask sends a request. Its answer is printed under the given name.
func (s *coreTest) ask(name string, q request) {
	q.(interface{ Slot() *msg.Completion }).Slot().Done = func(err error) { fmt.Fprintf(&s.out, "%s: %s\n", name, describeAnswer(q, err)) }
	s.core.Handle(q, s.now)
}

// advance lets time pass.
func (s *coreTest) advance(d time.Duration) {
	until := s.now.Add(d)
	for at := s.core.NextDeadline(); !at.After(until); at = s.core.NextDeadline() {
		if at.After(s.now) {
			s.now = at
		}
		before := s.out.Len()
		s.observe()
		s.core.Tick(s.now)
		if s.run(); s.out.Len() > before {
			printed := s.out.String()
			s.out.Reset()
			fmt.Fprintf(&s.out, "%sat %s\n%s", printed[:before], s.now.Sub(startTime), printed[before:])
		}
	}
	s.now = until
}

// run carries out what the core wants, and prints it.
func (s *coreTest) run() {
	for {
		s.core.Merge()
		out := s.core.TakeEffects()
		for _, r := range out.Records {
			s.log = append(s.log, r)
			fmt.Fprintf(&s.out, "  %s\n", describeRecord(s.t, r))
		}
		for _, a := range out.Answers {
			a.Request.Answer(a.Err)
		}
		for _, m := range out.Sends {
			s.send(m)
		}
		if len(out.Sends) == 0 {
			return
		}
	}
}

func (s *coreTest) send(m msg.Message) {
	switch m := m.(type) {
	case takeProducerID:
		if s.noIDs {
			s.core.Receive(newProducerID{-1, kerr.RequestTimedOut}, s.now)
			return
		}
		s.core.Receive(newProducerID{s.nextID, nil}, s.now)
		s.nextID++
	case *delivery:
		text := fmt.Sprintf("markers to %s:", nameOf(m.to))
		for _, k := range m.request.Markers {
			outcome := "abort"
			if k.Commit {
				outcome = "commit"
			}
			text += fmt.Sprintf(" %s %d/%d v%d", outcome, k.ProducerID, k.Epoch, k.Version)
			if k.Version < msg.TransactionV2 {
				text += fmt.Sprintf(" number %d", k.Number)
			}
		}
		fmt.Fprintf(&s.out, "  %s, coordinator epoch %d\n", text, m.request.Markers[0].CoordinatorEpoch)
		if s.hold {
			s.held = append(s.held, m)
			return
		}
		s.core.Receive(delivered{m, nil}, s.now)
	}
}

// deliver gives the core the results of held markers.
func (s *coreTest) deliver(d *datadriven.TestData, err error) {
	held := s.held
	s.held = nil
	for _, m := range held {
		wanted := len(d.CmdArgs) == 0
		for _, a := range d.CmdArgs {
			wanted = wanted || a.Key == nameOf(m.to)
		}
		if !wanted {
			s.held = append(s.held, m)
			continue
		}
		s.core.Receive(delivered{m, err}, s.now)
	}
}

func (s *coreTest) parseRequest(d *datadriven.TestData) request {
	id := ""
	if len(d.CmdArgs) > 0 && d.CmdArgs[0].Key != "empty" {
		id = d.CmdArgs[0].Key
	}
	p, version, verify := msg.Producer{TransactionalID: id, ID: noID, Epoch: noEpoch}, msg.TransactionV2, false
	timeout, inPartition := time.Minute, int64(0)
	var partitions []msg.TransactionPartitionID
	for _, a := range d.CmdArgs[min(1, len(d.CmdArgs)):] {
		switch before, after, _ := strings.Cut(a.Key, "/"); {
		case after != "":
			p.ID, p.Epoch = int64(number(before)), int16(number(after))
		case a.Key == "v1":
			version = msg.TransactionV1
		case a.Key == "verify":
			verify = true
		case a.Key == "timeout":
			timeout, _ = time.ParseDuration(a.Vals[0])
		case a.Key == "number":
			inPartition = int64(number(a.Vals[0]))
		case strings.Contains(a.Key, "-"):
			partitions = append(partitions, s.partition(a.Key))
		}
	}
	switch d.Cmd {
	case "init":
		return &msg.InitTransactions{Producer: p, Timeout: timeout}
	case "add":
		return &msg.AddToTransaction{Producer: p, Version: version, VerifyOnly: verify, Partitions: partitions, Number: inPartition}
	case "commit", "abort":
		return &msg.EndTransaction{Producer: p, Version: version, Commit: d.Cmd == "commit"}
	case "pause", "resume":
		return &msg.HoldCommits{Point: 1, Release: d.Cmd == "resume"}
	case "kill":
		return &msg.AbortTransaction{TransactionalID: id}
	case "describe":
		return &msg.DescribeTransaction{TransactionalID: id}
	case "list":
		return &msg.ListTransactions{}
	}
	return nil
}

// partition returns the partition called TOPIC-NUMBER. A topic that doesn't exist has the id that it gets when it is
// created.
func (s *coreTest) partition(name string) msg.TransactionPartitionID {
	topic, n, _ := strings.Cut(name, "-")
	id := topicID(topic, s.created[topic]+1)
	if t, exists := s.image.Topic(topic); exists {
		id = t.ID
	}
	return msg.TransactionPartitionID{TopicPartition: msg.TopicPartition{Topic: id, Partition: int32(number(n))}, Name: topic}
}

func nameOf(p partition) string { return fmt.Sprintf("%s-%d", p.topic, p.Partition) }

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return n
}

// topicID returns the id of the n-th topic with a name.
func topicID(name string, n byte) (id msg.TopicID) {
	copy(id[:], name)
	id[15] = n
	return id
}

func (s *coreTest) createTopic(name string, partitions int) {
	s.created[name]++
	s.image = metadatatest.From(s.t, s.image).Topic(name, topicID(name, s.created[name]), partitions).Image()
	s.apply(metadata.RaftIDsIssued{Next: s.image.NextRaftID() + 1}) // advances the offset
}

func (s *coreTest) dropTopic(name string) {
	topic, _ := s.image.Topic(name)
	s.apply(metadata.TopicDeleted{ID: topic.ID})
}

func (s *coreTest) apply(records ...metadata.Record) {
	var batch []record.Record
	for _, r := range records {
		batch = append(batch, metadata.Encode(r))
	}
	b := record.Build(batch, s.now)
	b.Stamp(s.image.Offset()+1, 1)
	image, _, err := s.image.Apply(b)
	if err != nil {
		s.t.Fatal(err)
	}
	s.image = image
	s.observe()
}

// describeRecord prints a record of the log.
func describeRecord(t *testing.T, r record.Record) string {
	id, err := readKey(r.Key)
	if err != nil {
		t.Fatal(err)
	}
	if r.Value == nil {
		return id + " removed"
	}
	s, err := readState(r.Value)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("%s %s %d/%d", id, s.status, s.producer, s.epoch)
	if s.previousEpoch != noEpoch {
		text += fmt.Sprintf(" after epoch %d", s.previousEpoch)
	}
	if s.next != noID {
		text += fmt.Sprintf(", next %d", s.next)
	}
	for _, p := range s.partitions {
		text += " " + nameOf(p)
	}
	return text
}

// describeAnswer prints the answer to a request.
func describeAnswer(q request, err error) string {
	if err != nil {
		return code(err)
	}
	switch q := q.(type) {
	case *msg.InitTransactions:
		return fmt.Sprintf("%d/%d", q.NewID, q.NewEpoch)
	case *msg.EndTransaction:
		return fmt.Sprintf("%d/%d", q.NewID, q.NewEpoch)
	case *msg.AddToTransaction:
		text := "ok"
		for _, p := range q.Partitions {
			if p.Err != nil {
				text += fmt.Sprintf(" %s-%d:%s", p.Name, p.Partition, code(p.Err))
			}
		}
		return text
	case *msg.ListTransactions:
		text := ""
		for _, d := range q.Transactions {
			text += "\n  " + describeState(d)
		}
		return text
	case *msg.DescribeTransaction:
		text := describeState(q.Described)
		for _, e := range q.Described.Events {
			text += fmt.Sprintf("\n  %s %s", e.At.Sub(startTime), e.What)
		}
		for _, m := range q.Described.WaitsFor {
			text += fmt.Sprintf("\n  waits for %s-%d, %d attempts, %q", m.Topic, m.Partition, m.Attempts, m.LastError)
		}
		return text
	}
	return "ok"
}

func describeState(d msg.DescribedTransaction) string {
	text := fmt.Sprintf("%s %s %d/%d timeout %s", d.TransactionalID, d.State, d.ID, d.Epoch, d.Timeout)
	if !d.Start.IsZero() {
		text += fmt.Sprintf(" since %s", d.Start.Sub(startTime))
	}
	for _, p := range d.Partitions {
		text += fmt.Sprintf(" %s-%d", p.Name, p.Partition)
	}
	return text
}

func code(err error) string { return kerr.ErrorForCode(msg.Code(err)).(*kerr.Error).Message }

func codeNamed(name string) int16 {
	for c := range int16(200) {
		if k, ok := kerr.ErrorForCode(c).(*kerr.Error); ok && k.Message == name {
			return c
		}
	}
	panic("no error " + name)
}

var _ statelog.Receiver = &nodeCore{}
