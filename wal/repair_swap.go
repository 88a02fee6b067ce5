package wal

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// A repaired log is written to damaged/NAME-TIME.tmp, and then changes places with partitions/NAME. A file system that can't exchange two
// directories, such as NFS, needs two renames:
//
//  1. partitions/NAME becomes damaged/NAME-TIME.
//  2. damaged/NAME-TIME.tmp becomes partitions/NAME.
//
// Both names in damaged/ exist only between the two, and the repaired log is complete and durable by then. So the next start or repair
// does the second rename, before anything can take the log for missing.

// swap puts the repaired log in the place of dir, and keeps the old one as kept.
func (r *Repairer) swap(dir, kept string) error {
	disk, repaired := r.store.disk, kept+tempSuffix
	if err := errors.Join(syncDir(disk, filepath.Dir(kept)), syncDir(disk, r.dir)); err != nil {
		return err
	}
	switch err := r.exchange(dir, repaired); {
	case err == nil:
		return errors.Join(renameDurably(disk, repaired, kept), syncDir(disk, filepath.Dir(dir)))
	case !errors.Is(err, errors.ErrUnsupported):
		return err
	}
	if err := renameDurably(disk, dir, kept); err != nil {
		return err
	}
	return renameDurably(disk, repaired, dir)
}

func renameDurably(d Disk, from, to string) error {
	if err := d.Rename(from, to); err != nil {
		return err
	}
	return errors.Join(syncDir(d, filepath.Dir(to)), syncDir(d, filepath.Dir(from)))
}

// interruptedSwaps returns the directories of the repaired logs that wait for their second rename, by the names of the logs.
func interruptedSwaps(data string) map[string]string {
	waiting := map[string]string{}
	dirs, _ := listDirs(filepath.Join(data, damagedDir)) // most data directories have none
	for _, dir := range dirs {
		kept, isRepaired := strings.CutSuffix(dir, tempSuffix)
		name := kept[:max(strings.LastIndexByte(kept, '-'), 0)]
		if isRepaired && slices.Contains(dirs, kept) && isMissing(filepath.Join(data, partitionsDir, name)) {
			waiting[name] = filepath.Join(data, damagedDir, dir)
		}
	}
	return waiting
}

// finishSwaps completes the repairs that a crash has interrupted between their two renames.
func (s *Store) finishSwaps() error {
	waiting := interruptedSwaps(s.opts.Dir)
	for _, name := range slices.Sorted(maps.Keys(waiting)) {
		if err := renameDurably(s.disk, waiting[name], filepath.Join(s.opts.Dir, partitionsDir, name)); err != nil {
			return fmt.Errorf("completing the interrupted repair of %s: %w", name, err)
		}
		s.log.Info().Str("log", name).Msg("an interrupted repair was completed")
	}
	return nil
}
