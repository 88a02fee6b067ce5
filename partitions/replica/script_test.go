package replica

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal"
)

// TestCore runs the scripts of testdata/core. Each opens with a picture of its situation. Commands:
//
//	open [key=value …]   open a replica over the log as it is, the only voter; it campaigns
//	config key=value …   change the topic's configuration
//	append               one request per line: acks, pid, epoch, seq, n, ts, leader-epoch, txn; txn=1 and txn=2 are the
//	                     versions of a client's transaction, txn=3 is a coordinator's batch without a sequence
//	markers              one marker per line: pid, epoch, commit, coordinator, txn, number; all in one request
//	answer pid=N [error] answer the last question about a producer's transaction
//	flush [n]            report the first n syncs durable, or all
//	crash [keep=INDEX]   lose what is not durable, but for the entries up to keep
//	stop                 a clean stop: what is in flight is answered, the state is saved
//	fail-write TEXT      the next write to the log fails
//	delete-records N     move the log start
//	now DURATION         let time pass
//	tick                 let 100 ms pass, and the core's clock advance
//	retain, roll, segments, state, producers, log, aborted
func TestCore(t *testing.T) {
	datadriven.Walk(t, "testdata/core", func(t *testing.T, path string) {
		s := &script{t: t, log: replicatest.NewLog(), config: replicatest.TopicConfig(), now: time.UnixMilli(1_000_000)}
		s.log.Now = func() time.Time { return s.now }
		datadriven.RunTest(t, path, s.run)
	})
}

type script struct {
	t      *testing.T
	log    *replicatest.Log
	config *msg.TopicConfig
	now    time.Time
	driver *driver
	slot   int
	out    strings.Builder
}

func (s *script) printf(format string, args ...any) { fmt.Fprintf(&s.out, format+"\n", args...) }

func (s *script) run(t *testing.T, td *datadriven.TestData) string {
	s.out.Reset()
	if s.driver != nil {
		s.driver.now = s.now
	}
	if err := s.command(td); err != nil {
		s.printf("error: %v", err)
	}
	if s.out.Len() == 0 {
		return "ok"
	}
	return s.out.String()
}

func (s *script) command(td *datadriven.TestData) error {
	switch td.Cmd {
	case "open":
		s.configure(td.CmdArgs)
		return s.open()
	case "config":
		s.configure(td.CmdArgs)
		s.driver.core.TopicConfig = s.config
	case "append":
		for line := range strings.Lines(td.Input) {
			s.driver.core.Append(s.request(strings.TrimSpace(line)))
		}
		return s.driver.drive()
	case "markers":
		s.driver.core.WriteMarkers(s.markers(td.Input), s.now)
		return s.driver.drive()
	case "answer":
		return s.answer(td.CmdArgs)
	case "tick":
		s.now = s.now.Add(100 * time.Millisecond)
		s.driver.core.Tick(s.now)
		return s.driver.drive()
	case "flush":
		n := -1
		if len(td.CmdArgs) > 0 {
			n, _ = strconv.Atoi(td.CmdArgs[0].Key)
		}
		return s.driver.flush(n)
	case "crash":
		var keep uint64
		td.MaybeScanArgs(s.t, "keep", &keep)
		s.log.Crash(keep)
		s.driver = nil
	case "stop":
		return s.stop()
	case "fail-write":
		s.log.Broken = errors.New(td.CmdArgs[0].Key)
	case "delete-records":
		n, _ := strconv.ParseInt(td.CmdArgs[0].Key, 10, 64)
		s.driver.core.DeleteRecords(&msg.DeleteRecords{Offset: n,
			Done: func(low int64, err error) { s.printf("deleted: log start %d%s", low, problem(err)) }})
		return s.driver.drive()
	case "now":
		d, err := time.ParseDuration(td.CmdArgs[0].Key)
		s.now = s.now.Add(d)
		return err
	case "saved":
		s.driver.core.Saved(s.log.States[len(s.log.States)-1].Index)
		return s.driver.drive()
	case "retain":
		s.driver.core.Retain(s.now)
		return s.driver.drive()
	case "damage":
		s.log.Damaged = append(s.log.Damaged, wal.Damage{File: "00000001", From: 10, To: 20, FirstIndex: 2,
			Reason: "the checksum does not match"})
	default:
		return s.show(td.Cmd)
	}
	return nil
}

func (s *script) show(what string) error {
	switch what {
	case "roll":
		return s.log.Roll()
	case "segments":
		for _, g := range s.log.Segments() {
			s.printf("from entry %d: offsets %d to %d, max timestamp %d", g.FirstIndex, g.BaseOffset, g.NextOffset-1, g.MaxTimestamp)
		}
	case "state":
		st := s.driver.core.State(s.now)
		stable := ""
		if st.LastStable != st.HighWatermark {
			stable = fmt.Sprintf(", stable %d", st.LastStable)
		}
		s.printf("%s, epoch %d, log %d to %d, high watermark %d%s, in sync %v", [...]string{"follower", "leader"}[st.Role], st.Epoch,
			st.LogStart, st.LogEnd, st.HighWatermark, stable, st.InSync)
	case "producers":
		for _, p := range s.driver.core.Producers() {
			open := ""
			if p.TxnStartOffset >= 0 {
				open = fmt.Sprintf(", in a transaction since offset %d", p.TxnStartOffset)
			}
			s.printf("%d: epoch %d, last sequence %d%s", p.ProducerID, p.Epoch, p.LastSequence, open)
		}
	case "aborted":
		for _, a := range s.log.Reader().Aborted(0, s.log.NextOffset()) {
			s.printf("producer %d: offsets %d to %d, stable %d", a.ProducerID, a.FirstOffset, a.LastOffset, a.LastStable)
		}
	case "log":
		for i, f := range s.log.Entries {
			s.printf(
				"%d: %s, term %d, offsets %d to %d",
				s.log.FirstIndex()+uint64(i),
				f.Kind(),
				f.Term(),
				f.BaseOffset(),
				f.NextOffset()-1,
			)
		}
	default:
		return fmt.Errorf("command %q is not known", what)
	}
	return nil
}

func (s *script) open() (err error) {
	if s.driver, err = newDriver(1, []uint64{1}, s.log, s.config, s.now); err != nil {
		return err
	}
	s.driver.trace = s.printf
	if err := s.driver.drive(); err != nil || s.driver.core.Damage() != nil {
		return errors.Join(err, s.driver.core.Damage())
	}
	if err := s.driver.core.Campaign(); err != nil {
		return err
	}
	return s.driver.drive()
}

// stop saves the state, as if there was enough to replay behind the last one.
func (s *script) stop() error {
	s.driver.core.Abort(errors.New("the node stops"))
	s.driver.core.Answer()
	hs := s.driver.core.HardState()
	s.log.SyncLater(&hs)
	at, state, err := s.driver.core.SnapshotNow()
	if err == nil {
		s.printf("save the state of %d", at.GetIndex())
		s.log.SaveState(at.GetIndex(), state, nil)
	}
	s.log.Sync(nil, func(error) {})
	s.log.Flush(-1)
	s.driver = nil
	return err
}

func (s *script) configure(args []datadriven.CmdArg) {
	for _, a := range args {
		n, err := strconv.ParseInt(a.Vals[0], 10, 64)
		if err != nil {
			s.t.Fatal(err)
		}
		switch a.Key {
		case "retention-ms":
			s.config.RetentionTime = time.Duration(n) * time.Millisecond
		case "retention-bytes":
			s.config.RetentionBytes = n
		case "segment-bytes":
			s.config.SegmentBytes = n
		case "segment-ms":
			s.config.SegmentTime = time.Duration(n) * time.Millisecond
		case "min-isr":
			s.config.MinInsyncReplicas = int(n)
		case "caching":
			s.config.WriteCaching = n == 1
		case "delete":
			s.config.Delete = n == 1
		case "append-time":
			s.config.LogAppendTime = n == 1
		case "max-producer-ids":
			s.config.MaxProducerIDs = int(n)
		default:
			s.t.Fatalf("config %s is not known", a.Key)
		}
	}
}

// request reads an append: key=value, separated by spaces.
func (s *script) request(line string) *msg.Append {
	v := map[string]int64{"acks": -1, "pid": -1, "epoch": 0, "seq": 0, "n": 1, "ts": s.now.UnixMilli(), "leader-epoch": -1, "txn": 0}
	s.fields(line, v)
	if v["txn"] == 3 {
		v["seq"] = -1
	}
	b := replicatest.Batch(v["pid"], int16(v["epoch"]), int32(v["seq"]), int(v["n"]), v["ts"])
	var transaction *msg.AppendTransaction
	if v["txn"] > 0 {
		b.StampTransaction()
	}
	if v["txn"] == 1 || v["txn"] == 2 {
		transaction = &msg.AppendTransaction{TransactionalID: fmt.Sprint("txn-", v["pid"]), Version: msg.TransactionVersion(v["txn"])}
	}
	s.slot++
	return &msg.Append{
		Batches: batches(b), Acks: int16(v["acks"]), LeaderEpoch: int32(v["leader-epoch"]), Slot: s.slot, Transaction: transaction,
		Sink: sink{func(a *msg.Append) {
			at := ""
			if a.AppendTime >= 0 {
				at = fmt.Sprintf(", append time %d", a.AppendTime)
			}
			s.printf("request %d: offset %d%s%s", a.Slot, a.Base, at, problem(a.Err))
		}},
	}
}

// fields reads key=value, separated by spaces, into v, which has the keys that may occur.
func (s *script) fields(line string, v map[string]int64) {
	for _, f := range strings.Fields(line) {
		key, value, _ := strings.Cut(f, "=")
		n, err := strconv.ParseInt(value, 10, 64)
		if _, known := v[key]; err != nil || !known {
			s.t.Fatalf("what does %q mean?", f)
		}
		v[key] = n
	}
}

func (s *script) markers(input string) *msg.WriteMarkers {
	q := &msg.WriteMarkers{}
	for line := range strings.Lines(input) {
		v := map[string]int64{"pid": 0, "epoch": 0, "commit": 1, "coordinator": 1, "txn": 1, "number": 0}
		s.fields(line, v)
		q.Markers = append(q.Markers, msg.Marker{
			ProducerID: v["pid"], Epoch: int16(v["epoch"]), Commit: v["commit"] == 1, CoordinatorEpoch: int32(v["coordinator"]),
			Version: msg.TransactionVersion(v["txn"]), Number: v["number"],
		})
	}
	q.Done = func(err error) {
		if err != nil {
			s.printf("markers%s", problem(err))
			return
		}
		for _, m := range q.Markers {
			s.printf("marker of %d%s", m.ProducerID, problem(m.Err))
		}
	}
	return q
}

// answer answers for the coordinator of a producer's transaction.
func (s *script) answer(args []datadriven.CmdArg) error {
	pid, err := strconv.ParseInt(args[0].Vals[0], 10, 64)
	if err != nil {
		return err
	}
	for _, q := range slices.Backward(s.driver.questions) {
		if q.Producer.ID != pid {
			continue
		}
		if len(args) > 1 {
			err = msg.Errorf(coordinatorErrors[args[1].Key], "the coordinator says so")
		}
		s.driver.core.Registered(q, err, s.now)
		return s.driver.drive()
	}
	return fmt.Errorf("nothing was asked about producer %d", pid)
}

var coordinatorErrors = map[string]*kerr.Error{
	"concurrent": kerr.ConcurrentTransactions, "not-added": kerr.InvalidTxnState, "fenced": kerr.ProducerFenced,
	"moved": kerr.NotCoordinator, "unknown": kerr.InvalidProducerIDMapping,
}

func problem(err error) string {
	if err == nil {
		return ""
	}
	name := "?"
	var e *msg.Error
	if errors.As(err, &e) {
		name = e.Kafka.Message
	}
	detail := err.Error()
	if e != nil {
		detail = e.Detail
	}
	return fmt.Sprintf(", %s: %s", name, strings.ReplaceAll(detail, replicatest.Partition.String(), "t-0"))
}
