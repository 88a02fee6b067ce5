//go:build e2e

package copies

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// frozen are the configs of a copy that compaction and retention leave alone.
var frozen = map[string]string{"cleanup.policy": "delete", "retention.bytes": "-1", "segment.ms": "86400000"}

// freeze adds those configs to the arguments of a command.
func freeze(args ...string) []string {
	for key, value := range frozen {
		args = append(args, "--set", key+"="+value)
	}
	return args
}

// command returns a command of troupe for one of a site's nodes.
func (r *round) command(at site, args ...string) *exec.Cmd {
	r.allowWrites()
	node := at.All()[r.random.IntN(len(at.All()))]
	cmd := exec.CommandContext(r.Context(), r.binary, append(args, "--timeout", "2m")...)
	cmd.Env = append(os.Environ(), "TROUPE_BOOTSTRAP="+node.Kafka, "TROUPE_OPERATOR="+node.HTTP)
	cmd.Stdout, cmd.Stderr = new(bytes.Buffer), new(bytes.Buffer)
	return cmd
}

// excuses returns the errors with which a fork or a backup may fail, because of compaction or retention.
func (k kind) excuses() (all []string) {
	if k.compacted {
		all = append(all, "were compacted", "has been compacted since", "compaction has overtaken")
	}
	if k.purged {
		all = append(all, "compaction has removed the tombstones")
	}
	if k.expires {
		all = append(all, "were deleted here", "was deleted while the backup ran", "its records have the offsets", "there is no offset",
			"reading its transactions")
	}
	return all
}

// importExcuses is like excuses. An import follows compaction and retention, and only a tombstone that it has missed may stop it.
func (k kind) importExcuses() []string {
	if k.purged {
		return []string{"the source has removed its tombstone before it was copied"}
	}
	return nil
}

// succeeded is judge for a command.
func (r *round) succeeded(cmd *exec.Cmd, err error, excuses []string) bool {
	return r.judge(strings.Join(cmd.Args[1:], " "), fmt.Sprint(cmd.Stdout, cmd.Stderr), err, excuses)
}

// judge reports whether a copy was made. It may fail only with one of the excuses, and must not doubt its transactions.
func (r *round) judge(what, says string, err error, excuses []string) bool {
	if strings.Contains(says, "part of a transaction") && !strings.Contains(what, acceptLoss) {
		r.Errorf("%s: got %s, want no warning", what, says)
	}
	if err == nil {
		return true
	}
	if !slices.ContainsFunc(excuses, func(excuse string) bool { return strings.Contains(says, excuse) }) {
		r.Errorf("%s: got %v, %s; want a copy", what, err, says)
	}
	r.Logf("%s: %s", what, says)
	r.rejected++
	return false
}

// suspend stops a process for a while.
func (r *round) suspend(p *os.Process) {
	if p.Signal(syscall.SIGSTOP) == nil { // it may have exited
		r.letLogsChange()
		_ = p.Signal(syscall.SIGCONT)
	}
}

// letLogsChange gives compaction and retention new files, and some time.
func (r *round) letLogsChange() {
	r.allowWrites()
	time.Sleep(segmentTime)
	r.allowWrites()
	time.Sleep(time.Duration(r.random.IntN(600)) * time.Millisecond)
}

func outputOf(cmd *exec.Cmd) []byte { return cmd.Stdout.(*bytes.Buffer).Bytes() }

// setEnds takes the ends from the output of a fork or a restore.
func (r *round) setEnds(s *snapshot, output []byte) {
	var made struct{ Partitions []struct{ End int64 } }
	r.must(json.Unmarshal(output, &made))
	for p := range s.ends {
		s.ends[p] = made.Partitions[p].End
	}
}

// collect copies the topic that a fork or a restore has made once more, and then reads and deletes it.
func (r *round) collect(at site, name string, cmd *exec.Cmd, s *snapshot) {
	r.setEnds(s, outputOf(cmd))
	r.copyAgain(at, name, s)
	r.readCopy(at, name, s)
}

// readCopy reads and deletes the topic that a fork or a restore has made.
func (r *round) readCopy(at site, name string, s *snapshot) {
	r.read(at, name, s)
	for p, start := range r.offsets(s.of.name, r.source.admin.ListStartOffsets) {
		if s.starts[p] > start {
			r.Errorf("%s: got the start %d in partition %d, want at most that of the source, %d", s.what, s.starts[p], p, start)
		}
	}
}

func (r *round) forkNow(t topic) { r.fork(t, "now", r.now()) }

func (r *round) forkAtTime(t topic) {
	ago := time.Duration(r.random.Int64N(int64(time.Since(r.began))))
	if t.compacted || t.expires {
		ago %= 200 * time.Millisecond
	}
	r.fork(t, time.Now().Add(-ago).Format(time.RFC3339Nano), 0)
}

func (r *round) forkAtOffset(t topic) {
	ends := r.offsets(t.name, r.source.admin.ListEndOffsets)
	r.fork(t, fmt.Sprint(max(slices.Max(ends[:])-r.random.Int64N(10), 0)), 0)
}

func (r *round) fork(t topic, at string, began int64) {
	name := fmt.Sprint("fork", r.random.Uint64())
	cmd := r.command(r.source, freeze("topic", "fork", t.name, name, "--at", at, "--json")...)
	if r.succeeded(cmd, cmd.Run(), t.excuses()) {
		r.collect(r.source, name, cmd, &snapshot{what: fmt.Sprintf("fork of %s at %s", t.name, at), of: t, began: began})
	}
}

// fullPipe returns a pipe to which the next write blocks until it is read, and the number of bytes in it.
func (r *round) fullPipe() (from, to *os.File, filled int) {
	from, to, err := os.Pipe()
	r.must(err)
	for filled == 0 {
		r.must(to.SetWriteDeadline(time.Now().Add(5 * time.Millisecond)))
		filled, _ = to.Write(make([]byte, 1<<20)) // it ends with the deadline
	}
	return from, to, filled
}

// backUp returns the result of a backup that stands still after its first partition, as it can't print its progress. A signal would
// often arrive after the last one.
func (r *round) backUp(t topic, dir string, meanwhile func()) (says string, err error) {
	from, to, filled := r.fullPipe()
	defer from.Close()
	backup := r.command(r.source, "topic", "backup", t.name, "--to", dir)
	backup.Stderr = to
	r.must(errors.Join(backup.Start(), to.Close()))
	for range 300 { // a backup that fails, or has no records there, writes no file
		if files, _ := os.ReadDir(dir); len(files) > 0 {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	meanwhile()
	printed, err := io.ReadAll(from)
	r.must(err)
	return string(printed[filled:]), backup.Wait()
}

func (r *round) backUpAndRestore(t topic) {
	meanwhile := r.disturbBackup(t)
	dir, began := filepath.Join(r.TempDir(), "backup"), r.now()
	if says, err := r.backUp(t, dir, meanwhile); !r.judge("backup of "+t.name, says, err, t.excuses()) {
		return
	}
	name := fmt.Sprint("restored", r.random.Uint64())
	restore := r.command(r.target, freeze("topic", "restore", dir, "--as", name, "--json")...)
	if r.succeeded(restore, restore.Run(), nil) {
		r.collect(r.target, name, restore, &snapshot{what: "backup of " + t.name, of: t, began: began})
	}
}

func (r *round) importCommand(topics []topic, flags ...string) *exec.Cmd {
	args := []string{"import", "--from", strings.Join(r.source.Bootstrap(), ","), "--skip", "groups,acls,quotas"}
	for _, t := range topics {
		args = append(args, "--topic", t.name)
	}
	return r.command(r.target, append(args, flags...)...)
}

// follow starts an import that follows the source.
func (r *round) follow() *exec.Cmd {
	cmd := r.importCommand(r.topics)
	r.must(cmd.Start())
	return cmd
}

// finishImports finishes the import of each topic, and calls meanwhile, as that takes some seconds. The producers have stopped.
func (r *round) finishImports(meanwhile func()) {
	commands, errs := make([]*exec.Cmd, len(r.topics)), make([]error, len(r.topics))
	var all sync.WaitGroup
	for i, t := range r.topics {
		commands[i] = r.importCommand([]topic{t}, "--finish")
		all.Go(func() { errs[i] = commands[i].Run() })
	}
	meanwhile()
	all.Wait()
	for i, t := range r.topics {
		if !r.succeeded(commands[i], errs[i], t.importExcuses()) {
			continue
		}
		s := &snapshot{what: "import of " + t.name, of: t, began: r.now(), ends: r.offsets(t.name, r.target.admin.ListEndOffsets)}
		if !t.expires { // its import may have gaps
			r.forkCopyInThePast(r.target, t.name, s)
		}
		r.read(r.target, t.name, s)
		s.starts = r.offsets(t.name, r.source.admin.ListStartOffsets) // it skips what retention has deleted in between
	}
}
