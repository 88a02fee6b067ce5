package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/test/brokersim"
)

// storedRows is what Command.Stored has printed.
type storedRows struct {
	// mu is held while the command runs.
	mu sync.Mutex
	// byID counts the lines with each id, in the last run that has succeeded. It is replaced, and never changed.
	byID map[string]int
	// readAt and err are those of the last run.
	readAt time.Time
	err    error
}

// readStored returns rows that are at most deliveryTime old, or else older ones and an error. That may pass, as the application may not
// have created its table yet, or have locked it.
func (s *commandStage) readStored() (map[string]int, error) {
	d := &s.stored
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.readAt) < deliveryTime || s.trial.ctx.Err() != nil {
		return d.byID, d.err
	}
	text, err := s.runStored()
	d.readAt, d.err = time.Now(), err
	if err != nil {
		return d.byID, err
	}
	rows := map[string]int{}
	for line := range bytes.Lines(text) {
		for _, id := range extractIDs(line) {
			rows[id]++
		}
	}
	for id, n := range rows {
		if n != d.byID[id] {
			s.trial.noteRecords("", []string{id}, fmt.Sprintf("the number of its lines in --stored is now %d", n))
		}
	}
	if s.command.Output == "" {
		s.trial.records.countStored(rows)
	}
	d.byID = rows
	return rows, nil
}

// runStored sends the output to a file, as clients of databases page and shorten what they print to a terminal.
func (s *commandStage) runStored() ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(s.trial.ctx, s.trial.app.ProgressTimeout, errors.New("it takes longer than --progress-timeout"))
	defer cancel()
	file := filepath.Join(filepath.Dir(s.shared), "stored")
	if err := s.runScript(ctx, "--stored", `exec >"$1"; shift; `+s.command.Stored, file); err != nil {
		return nil, err
	}
	return os.ReadFile(file)
}

// checkEmptyDatabase keeps the rows of an earlier run from standing in for lost ones.
func (s *commandStage) checkEmptyDatabase() error {
	if s.command.Stored == "" {
		return nil
	}
	if rows, _ := s.readStored(); len(rows) > 0 {
		return fmt.Errorf("--stored prints ids before any record is published (%d of them): empty the database in --reset", len(rows))
	}
	return nil
}

// unstored returns the records that have neither a row nor a dead letter.
func (s *commandStage) unstored() []*inputRecord {
	rows, _ := s.readStored() // judgeStored reports an error that lasts
	all, _, history := s.trial.records.snapshot()
	dead := findDeadLetters(history)
	return slices.DeleteFunc(all, func(r *inputRecord) bool { return rows[r.id] > 0 || dead[r] })
}

// judgeStored ends the trial if a record up to a time is lost, or one is stored twice. It returns the records that are still waiting.
func (s *commandStage) judgeStored(began time.Duration) []*inputRecord {
	x := s.trial
	time.Sleep(deliveryTime) // for rows that are newer than the last commit
	var rows map[string]int
	var err error
	if !x.await(nudgeAfter, func() bool {
		rows, err = s.readStored()
		return err == nil
	}) {
		x.abort("%v", err)
	}
	waiting, _ := s.waitingBefore(began)
	for _, r := range waiting {
		if rows[r.id] == 0 && x.timeline.isCommitted(r) && x.delivered.Load() {
			x.report(&finding{guarantee: atLeastOnce, record: r, text: "is lost", at: x.timeline.now(),
				ending: "--stored does not print it"})
		}
	}
	all, _, _ := x.records.snapshot()
	for _, r := range all {
		if n := rows[r.id]; n > 1 && s.command.ExactlyOnce {
			x.report(&finding{guarantee: exactlyOnce, record: r, text: fmt.Sprintf("is stored %d times", n), at: x.timeline.now()})
		}
	}
	if s.command.Ordered && s.writesUnseen() && len(waiting) == 0 {
		x.abort("--ordered needs reports or --output, as --stored does not show the order of the writes")
	}
	return waiting
}

// checkDatabase follows the last check of a trial.
func (s *commandStage) checkDatabase() {
	if s.command.Stored != "" {
		s.trial.check()
	}
	if s.command.Lookup != "" {
		s.lookUpDoubts()
		s.lookUpSample()
	}
}

func (s *commandStage) lookUpDoubts() {
	if s.command.Lookup == "" {
		return
	}
	for _, r := range s.skippedInDoubt() {
		if !s.lookUp(r) {
			s.reportNotFound(r, "is lost")
		}
	}
}

// lookupSample is how many of the reported records are looked up.
const lookupSample = 20

// lookUpSample only warns if some records are stored, since an application also reports those that it skips on purpose.
func (s *commandStage) lookUpSample() {
	all, waiting, history := s.trial.records.snapshot()
	dead := findDeadLetters(history)
	sample := slices.DeleteFunc(all, func(r *inputRecord) bool { return dead[r] || slices.Contains(waiting, r) })
	brokersim.Stream(s.trial.seed, streamLookups).Shuffle(len(sample), func(a, b int) { sample[a], sample[b] = sample[b], sample[a] })
	n := min(len(sample), lookupSample)
	switch missing := slices.DeleteFunc(sample[:n], s.lookUp); len(missing) {
	case 0:
	case n:
		s.reportNotFound(missing[0], fmt.Sprintf("is reported and not stored, like all %d that were looked up", n))
	default:
		s.lookupWarning.Store(new(fmt.Sprintf("--lookup does not find %d of %d reported records, such as %q. They are lost unless the "+
			"application skips them on purpose. --stored checks all records", len(missing), n, missing[0].id)))
	}
}

func (s *commandStage) lookUp(r *inputRecord) (found bool) {
	p := r.partition
	err := s.runScript(s.trial.ctx, "--lookup", s.command.Lookup, r.id, p.Topic, fmt.Sprint(p.Partition), fmt.Sprint(r.offset))
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 1) {
		s.trial.abort("%v\nhint: it must exit with 0 for a stored record, and with 1 for a lost one", err)
	}
	return err == nil
}

func (s *commandStage) reportNotFound(r *inputRecord, text string) {
	s.trial.report(&finding{guarantee: atLeastOnce, record: r, text: text, at: s.trial.timeline.now(), ending: "--lookup does not find it"})
}
