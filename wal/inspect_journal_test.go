package wal

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestMissingLogsDoNotReadTheJournalEach(t *testing.T) {
	c := newCommittingLog(t)
	dir := c.afterPowerLoss()
	if err := os.RemoveAll(filepath.Join(dir, partitionsDir, "a-0")); err != nil {
		t.Fatal(err)
	}
	p := ReadPendingReplay(dir)
	if got := p.MissingLogs(); !slices.Equal(got, []string{"a-0"}) {
		t.Fatalf("got the missing logs %q, want a-0", got)
	}
	first := p.latest.journal
	if damages, err := p.Inspect(filepath.Join(dir, partitionsDir, "a-0"), nil); err != nil || len(damages) != 1 {
		t.Fatalf("got %v, %v, want a missing directory", damages, err)
	}
	if p.latest.journal != first {
		t.Error("got a second read of an unchanged journal, want one")
	}
}

// A follower does that when it has entries that its new leader lacks.
func TestLogThatIsTruncatedDuringAnInspectionIsWhole(t *testing.T) {
	c := newCommittingLog(t)
	dir := c.store.opts.Dir
	p := ReadPendingReplay(dir)
	if !p.wasDurable("a-0", 2) {
		t.Fatal("got no recovery point for entry 2, want one")
	}
	if err := c.log.TruncateBack(1); err != nil {
		t.Fatal(err)
	}
	entries := 0
	damages, err := p.Inspect(filepath.Join(dir, partitionsDir, "a-0"), func(Entry) error { entries++; return nil })
	if err != nil || len(damages) > 0 || entries != 1 {
		t.Errorf("got %d entries, %v, %v, want one entry and no corruption", entries, damages, err)
	}
}

func TestLogStaysMissingIfTheJournalBecomesUnreadable(t *testing.T) {
	dir := newCommittingLog(t).afterPowerLoss()
	p := ReadPendingReplay(dir)
	for _, lost := range []string{filepath.Join(partitionsDir, "a-0"), journalFile} {
		if err := os.RemoveAll(filepath.Join(dir, lost)); err != nil {
			t.Fatal(err)
		}
	}
	if got := p.MissingLogs(); !slices.Equal(got, []string{"a-0"}) {
		t.Errorf("got the missing logs %q, want a-0", got)
	}
}
