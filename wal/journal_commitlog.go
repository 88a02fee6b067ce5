package wal

import "fmt"

// beginCommitLog records, durably, that the commit log begins anew. What it held is never replayed after that. On a full disk
// the record is left to the syncer, which admits no log and acknowledges nothing before it is durable.
func (j *journal) beginCommitLog(m commitMark) error {
	if j.magic != commitLogJournalMagic {
		if err := j.setMagic(commitLogJournalMagic); err != nil {
			return fmt.Errorf("writing the journal %s: %w", j.path, err)
		}
	}
	j.setCommitMark(m)
	if err := j.write(); err != nil {
		if outOfSpace(err) {
			return nil
		}
		return err
	}
	return j.writeAndSync()
}

// endCommitLog replaces the journal with one that doesn't know the commit log.
func (j *journal) endCommitLog(dir string) error {
	j.mu.Lock()
	j.entries.setCommitMark(commitMark{})
	j.magic = journalMagic
	j.mu.Unlock()
	return j.rewrite(dir)
}

// setCommitMark adds the mark to the next write, if it has changed.
func (j *journal) setCommitMark(m commitMark) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if m != j.entries.commit {
		j.entries.setCommitMark(m)
		j.buf = appendCommitMark(j.buf, m)
	}
}

// setCommitMark also ends all generations if the mark is that of another start.
func (k *journalEntries) setCommitMark(m commitMark) {
	if m.salt != k.commit.salt {
		for _, e := range k.byName {
			e.generation = 0
		}
	}
	k.commit = m
}

// addGeneration adds a log's generation to the next write. Appends of its earlier generations are not replayed after that.
func (j *journal) addGeneration(name string, generation uint64) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e := j.namedEntry(name)
	e.generation = generation
	j.buf = appendGeneration(j.buf, e.id, generation)
	j.mustSync = true
}

// endGeneration keeps replay away from a log whose files were replaced. That is on disk after the next rewrite.
func (j *journal) endGeneration(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.entries.byName[name]; e != nil {
		e.generation = 0
	}
}

// writeAndSync makes the added records durable. It is for a store whose syncer is not running.
func (j *journal) writeAndSync() error {
	if err := j.write(); err != nil {
		return err
	}
	if err := j.disk.Sync(j.file); err != nil {
		return fmt.Errorf("syncing the journal %s: %w", j.path, err)
	}
	j.markSynced()
	return nil
}
