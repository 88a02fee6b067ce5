//go:build e2e

package links

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// This file has the sequences of the differential test. Their rule is that the application sees after each step what it would see without
// the steps. A warning excuses nothing: a step that would make a difference has to fail first, and to name it, until it is confirmed. Only
// a failover may lose what was not copied, and a rollback what followed its snapshot.
//
// The application appends to the first partition of its topic. Its group stays one record behind there, and never advances in the second,
// quiet partition. Each cluster also has a group of its own that reads the topic, and that the link excludes.
const (
	ledger, service, excluded = "ledger", "service", "excluded"
	namesExcluded             = `group "excluded" LOSES ITS OFFSETS`
	stepsOfSequence           = 5
	// offsetsRetention is the shortest one that a node accepts. Only sequences that wait have it, and each of their steps must take
	// less time than that.
	offsetsRetention = time.Minute
)

// A step is an operation, and for a rollback the index of the round before which its snapshot was taken.
type step struct {
	name     string
	snapshot int
	// test says whether a consumer with the id of the application's group has read the copy just before a step that opens it.
	test testConsumer
	// accepts is set if such a step confirms a gap of the copy, instead of having it copied anew.
	accepts bool
}

type testConsumer string

const testHasLeft, testRuns testConsumer = "after a test", "during a test"

// drawSequence ends with a step that moves the application, so that it also sees what the others have done to the copy.
func drawSequence(random *rand.Rand) (steps []step) {
	moved, oldest := []bool{false}, 0 // where the application is in each round, and the first round with a usable snapshot
	for n := range stepsOfSequence {
		names := []string{"move", "move", "move", "switchover", "failover and failback"}
		if moved[n] {
			names = []string{"back", "back", "back"}
		}
		if n < stepsOfSequence-1 {
			names = append(names, "restart", "restore", "restore with gaps", "restore with an old gap", "wait")
			names = append(names, slices.Repeat([]string{"rollback"}, 2*(n-oldest))...)
		}
		s, isMoved := step{name: names[random.IntN(len(names))]}, moved[n]
		if !isMoved && slices.Contains([]string{"move", "switchover", "failover and failback"}, s.name) {
			s.test = []testConsumer{"", testHasLeft, testRuns}[random.IntN(3)]
			s.accepts = random.IntN(2) == 0
		}
		switch s.name {
		case "move", "back":
			isMoved = !isMoved
		case "rollback":
			s.snapshot = oldest + random.IntN(n-oldest)
			isMoved = moved[s.snapshot]
		case "restart":
		default: // an older disk would have another role, belong to another cluster, or have only expired offsets
			oldest = n + 1
		}
		steps, moved = append(steps, s), append(moved, isMoved)
	}
	return steps
}

// sequence is one run of that application. The cluster here has the link, and follows old.
type sequence struct {
	migration
	random *rand.Rand
	nodes  map[*site]*cluster.Cluster
	// waits is set if the sequence has a wait, and so the short retention of offsets.
	moved, waits bool
	// written has all values of the first partition, and mayLack those whose loss is allowed. unread is the one at which the group
	// has to continue, or "" after a rollback.
	written []string
	mayLack map[string]bool
	unread  string
	// confirmed has the errors that the last step has got past with a flag. mayRepeat is set once one has named repeated records.
	confirmed string
	mayRepeat bool
	hadGaps   bool
	// step is the one that comes next, or runs.
	step step
	// endTest stops the consumer of a test. It is nil if the step has none.
	endTest   func()
	snapshots []diskSnapshot
}

// diskSnapshot is a copy of the data directory of the cluster here.
type diskSnapshot struct {
	dir     string
	written int
	moved   bool
}

func runSequence(t *testing.T, random *rand.Rand, steps []step) {
	t.Log(steps)
	opts := []cluster.Option{cluster.Tiered()}
	waits := slices.Contains(steps, step{name: "wait"})
	if waits {
		opts = append(opts, cluster.Set("offsets.retention.minutes", "1"), cluster.Set("offsets.retention.check.interval.ms", "500"))
	}
	p := startPair(t, 1, opts...)
	q := &sequence{migration: migration{t, visit(t, p.East), visit(t, p.West)}, random: random, waits: waits,
		mayLack: map[string]bool{}}
	for _, s := range []*site{q.old, q.here} { // restoreWithGaps looks for values in objects
		s.login = append(s.login, kgo.ProducerBatchCompression(kgo.NoCompression()))
	}
	q.nodes = map[*site]*cluster.Cluster{q.old: p.East, q.here: p.West}
	q.install()
	for n, s := range steps {
		q.snapshots = append(q.snapshots, diskSnapshot{written: len(q.written), moved: q.moved})
		if slices.Contains(steps, step{name: "rollback", snapshot: n}) {
			q.snapshots[n].dir = copyDisk(t, q.nodes[q.here].Node(1))
		}
		q.step = s
		q.work()
		q.confirmed = ""
		q.startTest(s.test)
		map[string]func(){"move": q.move, "back": q.back, "switchover": q.switchOver, "failover and failback": q.failOverAndBack,
			"restart": q.restart, "restore": func() { q.restore("") }, "restore with gaps": q.restoreWithGaps, "wait": q.outlastOffsets,
			"restore with an old gap": q.restoreWithGaps, "rollback": func() { q.rollBack(q.snapshots[s.snapshot]) }}[s.name]()
		if err := q.compare(); err != nil {
			t.Fatalf("after step %d of %v: %v; it has confirmed:\n%s", n+1, steps, err, q.confirmed)
		}
	}
}

func (q *sequence) active() *site {
	if q.moved {
		return q.here
	}
	return q.old
}

func (q *sequence) install() {
	q.old.create(ledger, 2)
	for _, value := range []string{"read", "unread"} {
		check(q.t, q.old.client.ProduceSync(q.old.ctx(), &kgo.Record{Topic: ledger, Partition: 1, Value: []byte(value)}).FirstErr())
	}
	q.here.link("create", "dr", "--from", q.old.kafka, "--exclude-group", excluded)
	q.work()
}

// work appends some records, and commits. Afterwards a point has them in an object of their own, which a later restore can lack.
func (q *sequence) work() {
	s := q.active()
	next := func(count int) []string {
		for range count {
			q.unread = fmt.Sprintf("value-%03d", len(q.written))
			q.written = append(q.written, q.unread)
		}
		return q.written[len(q.written)-count:]
	}
	for range 1 + q.random.IntN(2) {
		switch q.random.IntN(3) {
		case 0:
			s.transact(ledger, next(1)[0], kgo.TryCommit)
		case 1:
			s.produce(ledger, next(1)...)
		default: // more than a link compares at the end of a copy
			s.produce(ledger, next(20)...)
		}
	}
	if q.step.name == "restore with an old gap" {
		s.produce(ledger, next(20)...)
	}
	s.awaitValue(ledger, q.unread)
	if !q.moved {
		q.replaceFailedCopy()
		q.awaitRecords()
	}
	at := q.commit()
	if !q.moved {
		poll.NoError(q.t, func() error { return q.here.hasCommitted(service, ledger, at) })
	}
	q.here.succeed("cluster", "backup")
}

// commit commits all offsets, also the unchanged ones, as the consumers of Java do. It returns that of the first partition.
func (q *sequence) commit() int64 {
	s, offsets := q.active(), kadm.Offsets{}
	entries := s.read(ledger)[0].entries
	offsets.AddOffset(ledger, 0, entries[len(entries)-1].offset, -1)
	offsets.AddOffset(ledger, 1, 1, -1)
	poll.NoError(q.t, func() error { return s.admin.CommitAllOffsets(s.ctx(), service, offsets) })
	q.old.commit(excluded, ledger, 1)
	q.here.commit(excluded, ledger, 1)
	return offsets[ledger][0].At
}

// replaceFailedCopy applies the remedy that the link names if it finds a gap in its copy.
func (q *sequence) replaceFailedCopy() {
	q.here.awaitTopic("dr", ledger, "follows, or names a gap", func(t linkapi.TopicStatus) bool {
		if q.hadGaps && strings.Contains(t.Failure, "restored with gaps") {
			q.t.Log(t.Failure)
			q.here.deleteTopic(ledger)
			return true
		}
		return t.State == linkapi.Following && t.LagSeconds != nil && slices.Equal(endsOf(q.here.read(ledger)), endsOf(q.old.read(ledger)))
	})
}

func (q *sequence) awaitRecords() {
	q.here.awaitFollowing("dr", ledger)
	poll.NoError(q.t, func() error {
		return equal("the ends of the copy", endsOf(q.here.read(ledger)), endsOf(q.old.read(ledger)))
	})
}

// compare returns the differences that no step has confirmed.
func (q *sequence) compare() error {
	read := q.active().read(ledger)
	q.mayRepeat = q.mayRepeat || strings.Contains(q.confirmed, "get some twice") || strings.Contains(q.confirmed, "others have written")
	certain := func(values []string) (kept []string) {
		for _, value := range values {
			if !q.mayLack[value] && !(q.mayRepeat && slices.Contains(kept, value)) {
				kept = append(kept, value)
			}
		}
		return kept
	}
	errs := []error{equal("the records", certain(valuesOf(read[:1])), certain(q.written))}
	if q.waits && q.unread == "" { // the offsets of a snapshot may have outlived the short retention
		return errs[0]
	}
	errs = append(errs, equal("what is unread in the quiet partition", q.active().unreadBy(service, read, 1), []string{"unread"}))
	if q.unread != "" {
		errs = append(errs, equal("what is unread", certain(q.active().unreadBy(service, read, 0)), certain([]string{q.unread})))
	}
	for _, s := range []*site{q.old, q.here} {
		if !strings.Contains(q.confirmed, namesExcluded) {
			errs = append(errs, equal("the offset of the excluded group", s.offsetsOf(excluded)[0].At, 1))
		}
	}
	return errors.Join(errs...)
}

func (s *site) offsetsOf(group string) map[int32]kadm.OffsetResponse {
	var offsets kadm.OffsetResponses
	poll.NoError(s.t, func() (err error) {
		offsets, err = s.admin.FetchOffsets(s.ctx(), group)
		return err
	})
	return offsets[ledger]
}

// unreadBy returns the values that a group gets next. Without an offset it gets none, as with auto.offset.reset=latest.
func (s *site) unreadBy(group string, read []partition, number int32) (values []string) {
	committed, exists := s.offsetsOf(group)[number]
	for _, e := range read[number].entries {
		if exists && e.offset >= committed.At {
			values = append(values, e.value)
		}
	}
	return values
}

// startTest has a member of the application's group read all of the copy.
func (q *sequence) startTest(test testConsumer) {
	q.endTest = nil
	if test == "" {
		return
	}
	member := q.here.connect(kgo.ConsumerGroup(service), kgo.ConsumeTopics(ledger), kgo.DisableAutoCommit())
	for read := map[string]bool{}; !read[q.unread] || !read["unread"]; {
		records := franz.Poll(q.t, member, 1).Records()
		check(q.t, member.CommitRecords(q.here.ctx(), records...))
		for _, r := range records {
			read[string(r.Value)] = true
		}
	}
	q.endTest = member.Close
	if test == testHasLeft {
		member.Close()
	}
}

func hasFailed(output string) bool {
	return strings.Contains(output, "exit status") || strings.Contains(output, "signal:")
}

// insist runs a command, and repeats it with a flag if it has failed and named that flag. It returns the output of the success.
func (q *sequence) insist(flag string, run func(flags ...string) string) string {
	said := run()
	if hasFailed(said) && strings.Contains(said, flag) {
		q.confirmed = said
		said = run(flag)
	}
	if hasFailed(said) {
		q.t.Fatalf("got %s, want success", said)
	}
	return said
}

// uncopied returns the values that the copy lacks.
func (q *sequence) uncopied() []string {
	copied := valuesOf(q.here.read(ledger))
	return slices.DeleteFunc(valuesOf(q.old.read(ledger)), func(value string) bool { return slices.Contains(copied, value) })
}

func (q *sequence) giveUp(values []string) {
	for _, value := range values {
		q.mayLack[value] = true
	}
}

// open runs a step that promises to lose nothing. It applies the remedies for a test. A gap is remedied or confirmed.
func (q *sequence) open(run func(flags ...string) string) {
	q.insist("--accept-loss", func(flags ...string) string {
		said := run(flags...)
		if hasFailed(said) && q.endTest != nil && strings.Contains(said, service) {
			q.endTest()
			said = run(flags...)
		}
		if hasFailed(said) && strings.Contains(said, "if that was a test, delete the group here") {
			q.here.succeed("group", "delete", service)
			said = run(flags...)
		}
		if !hasFailed(said) {
			return said
		}
		lacking := q.uncopied()
		if len(lacking) == 0 || !strings.Contains(said, "has a gap") {
			q.t.Fatalf("got %s, want success, or the gap of %v", said, lacking)
		}
		if q.step.accepts {
			q.giveUp(lacking)
			return said
		}
		q.here.deleteTopic(ledger)
		q.awaitRecords()
		q.here.commit(excluded, ledger, 1)
		return run(flags...)
	})
	if q.endTest != nil {
		q.endTest()
	}
}

func (q *sequence) migrating(line string) func(flags ...string) string {
	return func(flags ...string) string { return q.try(line + " " + strings.Join(flags, " ")) }
}

func (q *sequence) reversing(command string, more ...string) func(flags ...string) string {
	return func(flags ...string) string {
		said, err := q.here.try(reversing(command, "dr", q.old, append(flags, more...)...)...)
		if err != nil {
			return err.Error()
		}
		return said
	}
}

func (q *sequence) move() {
	q.open(q.migrating("move app --topic " + ledger + " --group " + service))
	q.moved = true
}

func (q *sequence) back() {
	q.insist("--force", q.migrating("back app --yes"))
	q.moved = false
	q.awaitRecords()
}

// swapRoles follows a switchover or a failback, after which the former source has the link.
func (q *sequence) swapRoles() {
	q.old, q.here = q.here, q.old
	q.awaitRecords()
}

func (q *sequence) switchOver() {
	q.open(q.reversing("switchover"))
	q.swapRoles()
}

// failOverAndBack may leave a record in the source that the application never sees.
func (q *sequence) failOverAndBack() {
	q.giveUp(q.uncopied())
	if q.endTest == nil {
		q.here.link("failover", "dr", "--yes")
	} else {
		q.here.link("failover", "dr", "--yes", "--accept-loss")
		q.endTest()
	}
	if q.waits { // the application starts late, but within the retention of its last commit
		time.Sleep(offsetsRetention / 2)
		q.moved = true
		if err := q.compare(); err != nil {
			q.t.Fatalf("after a failover and a late start: %v", err)
		}
		q.commit()
		q.moved = false
	}
	isInUse := q.random.IntN(3) > 0
	if isInUse {
		q.old.produce(ledger, "stray")
	}
	said := q.insist("--accept-loss", q.reversing("failback"))
	q.swapRoles()
	check(q.t, equal("the use of the source is in "+q.confirmed, strings.Contains(q.confirmed, "THE SOURCE IS IN USE"), isInUse))
	loses := q.here.offsetsOf(excluded) == nil
	beforeWait, _, _ := strings.Cut(said, "waiting: the source rewinds") // the command may be killed there
	for _, said := range []string{q.confirmed, beforeWait} {
		if strings.Contains(said, namesExcluded) != loses {
			q.t.Fatalf("got %s, want %s in it: %t", said, namesExcluded, loses)
		}
	}
}

func (q *sequence) restart() {
	for _, s := range []*site{q.old, q.here} {
		for _, n := range q.nodes[s].All() {
			check(q.t, n.Stop())
			n.Start()
		}
	}
}

// outlastOffsets lets the application run without new records for longer than the retention of offsets.
func (q *sequence) outlastOffsets() {
	for end := time.Now().Add(offsetsRetention * 17 / 10); time.Now().Before(end); time.Sleep(offsetsRetention / 20) {
		q.commit()
	}
}

func copyDisk(t *testing.T, n *cluster.Node) string {
	dir := t.TempDir()
	n.Pause()
	defer n.Resume()
	check(t, os.CopyFS(dir, os.DirFS(n.Dir)))
	return dir
}

func putDiskBack(t *testing.T, n *cluster.Node, dir string) {
	n.Reboot()
	n.Wipe()
	check(t, os.CopyFS(n.Dir, os.DirFS(dir)))
	n.Start()
}

func (q *sequence) rollBack(to diskSnapshot) {
	putDiskBack(q.t, q.nodes[q.here].Node(1), to.dir)
	q.giveUp(q.written[to.written:])
	q.moved, q.unread = to.moved, ""
}

// restoreWithGaps loses the objects that have one of the values, or the oldest. Its flag confirms what the application loses
// if it runs here, and not what it would lose by a later move.
func (q *sequence) restoreWithGaps() {
	values := valuesOf(q.here.read(ledger)[:1])
	chosen := values[0]
	if q.step.name == "restore with gaps" {
		chosen = values[q.random.IntN(len(values))]
	}
	said := q.restore(chosen)
	left := valuesOf(q.here.read(ledger)[:1])
	lost := slices.DeleteFunc(values, func(value string) bool { return slices.Contains(left, value) })
	if len(lost) > 0 {
		contains(q.t, said, "of topic "+ledger+" lacks the offsets")
	}
	q.hadGaps = true
	if q.moved {
		q.giveUp(lost)
	}
}

// restore replaces the cluster here with its newest point. The binary fills the data directory, and the node then continues with it.
func (q *sequence) restore(lost string) (log string) {
	n, store := q.nodes[q.here].Node(1), q.nodes[q.here].ObjectStore()
	point := regexp.MustCompile(`\w+@[-.\w]+`).FindString(q.here.succeed("cluster", "backup"))
	n.Kill()
	n.Wipe()
	args := []string{"--object-store", store, "--restore-from", point, "--peer", n.Peer}
	if lost != "" {
		args = append(args, "--restore-allow-gaps")
		objects, err := filepath.Glob(filepath.Join(store, "*/*/*/*"))
		check(q.t, err)
		for _, name := range objects {
			if content, _ := os.ReadFile(name); bytes.Contains(content, []byte(lost)) { // a directory has none
				check(q.t, os.Remove(name))
			}
		}
	}
	restorer := process.Start(q.t, process.Dir(n.Dir), process.Args(args...))
	check(q.t, restorer.Stop())
	n.Start()
	q.here.succeed("storage", "adopt", "--yes")
	q.here.link("resume", "dr")
	return restorer.Log()
}
