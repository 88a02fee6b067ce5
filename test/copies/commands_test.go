package copies

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// frozen are the flags of a copy that compaction and retention leave alone.
var frozen = []string{"--set", "cleanup.policy=delete", "--set", "retention.bytes=-1", "--set", "segment.ms=86400000"}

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

// succeeded reports whether a command has made a copy. It may fail only with one of the excuses.
func (r *round) succeeded(cmd *exec.Cmd, err error, excuses []string) bool {
	if err == nil {
		return true
	}
	says := fmt.Sprint(cmd.Stdout, cmd.Stderr)
	if !slices.ContainsFunc(excuses, func(excuse string) bool { return strings.Contains(says, excuse) }) {
		r.Errorf("%s: got %v, %s; want a copy", cmd.Args[1:], err, says)
	}
	r.Logf("%s: %s", cmd.Args[1:4], says)
	r.rejected++
	return false
}

// suspend stops a process for a while, in which the source is compacted.
func (r *round) suspend(p *os.Process) {
	if p.Signal(syscall.SIGSTOP) == nil { // it may have exited
		r.allowWrites()
		time.Sleep(250 * time.Millisecond) // segment.ms
		r.allowWrites()
		time.Sleep(time.Duration(r.random.IntN(600)) * time.Millisecond)
		_ = p.Signal(syscall.SIGCONT)
	}
}

// collect reads and deletes the topic that a fork or a restore has made. The command's output has its ends.
func (r *round) collect(at site, name string, cmd *exec.Cmd, s *snapshot) {
	var made struct{ Partitions []struct{ End int64 } }
	r.must(json.Unmarshal(cmd.Stdout.(*bytes.Buffer).Bytes(), &made))
	for p := range s.ends {
		s.ends[p] = made.Partitions[p].End
	}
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
	cmd := r.command(r.source, append([]string{"topic", "fork", t.name, name, "--at", at, "--json"}, frozen...)...)
	if r.succeeded(cmd, cmd.Run(), t.excuses()) {
		r.collect(r.source, name, cmd, &snapshot{what: fmt.Sprintf("fork of %s at %s", t.name, at), of: t, began: began})
	}
}

// firstWrite closes a channel when it is first written to.
type firstWrite struct {
	text    bytes.Buffer
	written chan struct{}
}

func (w *firstWrite) Write(p []byte) (int, error) {
	if w.text.Len() == 0 {
		close(w.written)
	}
	return w.text.Write(p)
}

func (w *firstWrite) String() string { return w.text.String() }

// backUpAndRestore suspends the backup when it has reported its first partition, or its failure.
func (r *round) backUpAndRestore(t topic) {
	dir, began := filepath.Join(r.TempDir(), "backup"), r.now()
	backup, progress := r.command(r.source, "topic", "backup", t.name, "--to", dir), &firstWrite{written: make(chan struct{})}
	backup.Stderr = progress
	r.must(backup.Start())
	exited := make(chan error, 1)
	go func() { exited <- backup.Wait() }()
	select {
	case <-progress.written:
		r.suspend(backup.Process)
	case err := <-exited:
		exited <- err
	}
	if !r.succeeded(backup, <-exited, t.excuses()) {
		return
	}
	name := fmt.Sprint("restored", r.random.Uint64())
	restore := r.command(r.target, append([]string{"topic", "restore", dir, "--as", name, "--json"}, frozen...)...)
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

// finishImports finishes the import of each topic. The producers have stopped.
func (r *round) finishImports() {
	commands, errs := make([]*exec.Cmd, len(r.topics)), make([]error, len(r.topics))
	var all sync.WaitGroup
	for i, t := range r.topics {
		commands[i] = r.importCommand([]topic{t}, "--finish")
		all.Go(func() { errs[i] = commands[i].Run() })
	}
	all.Wait()
	for i, t := range r.topics {
		if !r.succeeded(commands[i], errs[i], t.importExcuses()) {
			continue
		}
		s := &snapshot{what: "import of " + t.name, of: t, began: r.now(), ends: r.offsets(t.name, r.target.admin.ListEndOffsets)}
		r.read(r.target, t.name, s)
		s.starts = r.offsets(t.name, r.source.admin.ListStartOffsets) // it skips what retention has deleted in between
	}
}
