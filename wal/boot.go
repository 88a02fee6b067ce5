package wal

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// When a kernel goes down, data that was written but not synced is lost. The boot file identifies the kernel's boot in
// which the directory was last used:
//
//	boot id, as the kernel writes it, and a line feed
//
// If the store is opened in another boot after an unclean stop, it marks each log that was written without syncs,
// because acknowledged entries may be missing. The marks are durable before the new boot id is written, so a crash in
// between loses none of them.

const bootFile = "boot"

// kernelBoot returns the id of the kernel's current boot, or "" if the system has none.
func kernelBoot() string {
	text, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}

// checkBoot marks the logs that may have lost data because the kernel went down. Without boot ids, such losses go
// undetected.
func (s *Store) checkBoot() error {
	boot := s.opts.Boot
	if boot == "" {
		return nil
	}
	path := filepath.Join(s.opts.Dir, bootFile)
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	last := strings.TrimSpace(string(text))
	if last == boot {
		return nil
	}
	if !s.clean { // also if the file is lost
		if err := s.markPossibleLosses(); err != nil {
			return err
		}
	}
	return replaceFile(s.disk, path, []byte(boot+"\n"), s.opts.Dir)
}

// forgetBoot makes the next start treat a failed sync like a restart of the machine. The kernel may evict the lost pages until then, and
// nothing else would show that they existed. The removal needs no sync: if it is lost with the machine, the boot id differs anyway.
func (s *Store) forgetBoot() {
	_ = os.Remove(filepath.Join(s.opts.Dir, bootFile)) // if the disk rejects this too, uncacheSegment may still notice
}

// markPossibleLosses marks the logs that were written without syncs.
func (s *Store) markPossibleLosses() error {
	marked, err := s.updateCachedOwners(func(o *Owner) { o.Forgot = true })
	if marked > 0 {
		s.log.Warn().Int("logs", marked).
			Msg("the machine went down while this node ran, or a sync failed: logs of topics with write.caching may lack " +
				"acknowledged records")
	}
	return err
}

// updateCachedOwners changes the journal's owner records of the logs that were written without syncs, and returns their
// number.
func (s *Store) updateCachedOwners(change func(*Owner)) (marked int, err error) {
	for name, known := range s.journal.entries.byName {
		if o := known.owner; o.Cached && !o.Forgot {
			change(&o)
			s.journal.addOwner(name, o)
			marked++
		}
	}
	if marked == 0 {
		return 0, nil
	}
	if err := dropJournalChecksum(s.disk, s.opts.Dir); err != nil {
		return 0, err
	}
	return marked, s.journal.rewrite(s.opts.Dir)
}
