//go:build e2e

package copies

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

// This file makes copies of copies, and restores a point whose store has a flipped bit.

// acceptLoss is the flag without which a copy must match the model.
const acceptLoss = "--accept-loss"

// copyAgain copies a copy in some of the ways. The model judges these by the same writes.
func (r *round) copyAgain(at site, name string, first *snapshot) {
	r.forkCopyInThePast(at, name, first)
	switch r.random.IntN(3) {
	case 0:
		r.copyOnceMore(at, first, "fork", first.began, "topic", "fork", name)
	case 1:
		dir := filepath.Join(r.TempDir(), "backup")
		if backup := r.command(at, "topic", "backup", name, "--to", dir); r.succeeded(backup, backup.Run(), first.of.excuses()) {
			r.copyOnceMore(at, first, "backup", first.began, "topic", "restore", dir, "--as")
		}
	}
}

func (r *round) forkCopyInThePast(at site, name string, first *snapshot) {
	if last := slices.Max(first.ends[:]); last > 0 {
		offset := fmt.Sprint(r.random.Int64N(last))
		r.copyOnceMore(at, first, "fork at "+offset, 0, "topic", "fork", "--at", offset, name)
	}
}

// copyOnceMore runs a command whose last argument is the name of the new copy, and reads that. Only a copy in the target lacks the history
// of its original, so only there may a fork of the past ask for a confirmation.
func (r *round) copyOnceMore(at site, first *snapshot, what string, began int64, args ...string) {
	s := &snapshot{what: what + " of the " + first.what, of: first.of, began: began}
	second := fmt.Sprint("second", r.random.Uint64())
	var cmd *exec.Cmd
	var err error
	run := func(flags ...string) {
		poll.Until(r, "the new topic has kept its leaders", func() bool {
			cmd = r.command(at, freeze(slices.Concat(args, []string{second, "--json"}, flags)...)...)
			err = cmd.Run()
			return !strings.Contains(fmt.Sprint(cmd.Stderr), "NOT_LEADER_FOR_PARTITION")
		})
	}
	run()
	if err != nil && at == r.target && slices.Contains(args, "--at") && strings.Contains(fmt.Sprint(cmd.Stderr), acceptLoss) {
		s.confirmed = true
		run(acceptLoss)
	}
	if !r.succeeded(cmd, err, first.of.excuses()) {
		return
	}
	r.setEnds(s, outputOf(cmd))
	for p, end := range first.ends { // after these, a fork has the markers that abort its open transactions
		s.ends[p] = min(s.ends[p], end)
	}
	r.readCopy(at, second, s)
}

// say runs a command in the target, and returns its output.
func (r *round) say(args ...string) (string, error) {
	cmd := r.command(r.target, args...)
	err := cmd.Run()
	return fmt.Sprint(cmd.Stdout, cmd.Stderr), err
}

// restoreFlippedBit checks that each restore of a tiered topic with a flipped bit names the loss, or the command that finds it.
func (r *round) restoreFlippedBit() {
	name, value := fmt.Sprint("tiered", r.random.Uint64()), fmt.Append(nil, "value", r.random.Uint64())
	_, err := franz.CreateTopic(r.Context(), r.target.client, 1, -1, map[string]*string{"remote.storage.enable": new("true")}, name)
	r.must(err)
	r.must(r.target.client.ProduceSync(r.Context(), &kgo.Record{Topic: name, Value: value}).FirstErr())
	said, err := r.say("cluster", "backup")
	r.must(err)
	point, store := regexp.MustCompile(`\w+@[-.\w]+`).FindString(said), r.target.ObjectStore()
	defer r.flipBit(store, value)()

	outputs := map[string]string{}
	for as, flags := range map[string][]string{name + "-plain": nil, name + "-gaps": {"--allow-gaps"}} {
		said, err := r.say(append([]string{"storage", "restore", name, "--as", as}, flags...)...)
		r.judge("restore of "+as, said, err, nil)
		outputs["topic "+as] = said
	}
	copied := filepath.Join(r.TempDir(), "store") // a claim in the store would suspend its deletions
	r.must(os.CopyFS(copied, os.DirFS(store)))
	for _, flags := range [][]string{nil, {"--restore-allow-gaps"}} {
		args := append(flags, "--object-store", copied, "--restore-from", point)
		restored := process.Start(r, process.Binary(r.binary), process.Args(args...))
		restored.Kill()
		outputs[fmt.Sprint("the cluster with the flags ", flags)] = restored.Log()
	}
	for what, said := range outputs {
		if !strings.Contains(said, name+"-gaps lacks the offsets") && !strings.Contains(said, "--verify-records") {
			r.Errorf("restore of %s: got %s, want that it names the loss, or --verify-records", what, said)
		}
	}
	verify := exec.CommandContext(r.Context(), r.binary, "storage", "points", "--verify-records", "--object-store", store)
	found, err := verify.CombinedOutput()
	if err == nil || !bytes.Contains(found, []byte(name)) {
		r.Errorf("--verify-records: got %v, %s; want an error that names %s", err, found, name)
	}
	_, err = r.target.admin.DeleteTopics(r.Context(), name, name+"-plain", name+"-gaps")
	r.must(err)
}

// flipBit changes a value in the object that has it, and returns the function that repairs the object.
func (r *round) flipBit(store string, value []byte) (repair func()) {
	objects, err := filepath.Glob(filepath.Join(store, "*/*/*/*"))
	r.must(err)
	for _, name := range objects {
		intact, _ := os.ReadFile(name) // a directory has no content
		if at := bytes.Index(intact, value); at >= 0 {
			corrupt := bytes.Clone(intact)
			corrupt[at+r.random.IntN(len(value))] ^= 1 << r.random.IntN(8)
			r.must(os.WriteFile(name, corrupt, 0o600))
			return func() { r.must(os.WriteFile(name, intact, 0o600)) }
		}
	}
	r.Fatalf("got no object with %s among %d, want one", value, len(objects))
	return nil
}
