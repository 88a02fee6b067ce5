package log

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/partitions/replica"
	"github.com/troupe/troupe/wal"
)

// repairedLog is the result of log repair for one log.
type repairedLog struct {
	Log    string        `json:"log"`
	Damage []shownDamage `json:"damage"`
	Lost   []shownLost   `json:"lost"`
	// Copy is the directory that has the log as it was before the repair, if it was repaired.
	Copy string `json:"copy,omitempty"`
	// Affected are the logs that may lack acknowledged records, if this is the result for one of sharedFiles. Discarded is set if
	// that was repaired.
	Affected  []string `json:"affected_logs,omitempty"`
	Discarded bool     `json:"discarded,omitempty"`
}

// shownLost are entries that a repair drops. Their records had the offsets from First up to but not including Next.
type shownLost struct {
	FirstIndex uint64 `json:"first_index"`
	LastIndex  uint64 `json:"last_index"`
	First      int64  `json:"first_offset"`
	Next       int64  `json:"next_offset"`
	// EndMissing is set if there may have been further records, whose offsets are used again.
	EndMissing bool `json:"end_missing,omitempty"`
	// Compacted is set if only some of the offsets had records. The indexes are then those of the whole segment.
	Compacted bool `json:"compacted,omitempty"`
}

func repairCommand() *cobra.Command {
	var asJSON, apply bool
	c := &cobra.Command{
		Use:   "repair DIR",
		Short: "Show what is wrong with the logs of a stopped node, and drop corrupt entries",
		Long: "repair checks every entry of a log, or of every log in a data directory, while the node is stopped. It names what is\n" +
			"corrupt, and which records a repair would drop. It changes nothing without --apply.\n" +
			"If a partition has other replicas, start the node instead: it fetches the log from them, and nothing is lost. If it has\n" +
			"none, and there is no backup, --apply drops the corrupt entries, so that the partition can be written again. The other\n" +
			"records keep their offsets. The directory damaged/ in the data directory keeps the log as it was, until you delete it.\n" +
			"It also rebuilds a corrupt manifest, journal or format file, which drops no record.\n" +
			"--apply first replays the commit log. If that is corrupt, it replays the rest and discards it, also if DIR is only one\n" +
			"log. All logs that have used it may then lack acknowledged records. If root runs it, --apply changes to the user who owns\n" +
			"the data directory's journal, so that the node can open the new files.",
		Args: cli.Arguments(cobra.ExactArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		found, all, err := repairDirectory(args[0], apply)
		if err != nil {
			if len(found) > 0 && sharedFiles[found[0].Log] != "" { // once it is discarded, no later run can tell
				printSharedRepair(c.ErrOrStderr(), found[0], args[0])
			}
			return adviseOnPermission(err)
		}
		if asJSON {
			err = cli.PrintJSON(c.OutOrStdout(), found)
		} else {
			printRepaired(c.OutOrStdout(), found, all, args[0])
		}
		if err == nil && len(found) > 0 && !apply {
			return damaged
		}
		return err
	}
	cli.JSONFlag(c, &asJSON)
	c.Flags().BoolVar(&apply, "apply", false, "drop the corrupt entries, and keep a copy of the log")
	return c
}

// repairDirectory examines or repairs a data directory, or one log in it. It returns what is damaged, and the number of logs.
func repairDirectory(dir string, apply bool) (found []repairedLog, all int, err error) {
	data, log := wal.DataDirectoryOf(dir)
	if apply {
		// The second counts if the journal is missing.
		if err := errors.Join(becomeOwner(filepath.Join(data, "journal")), becomeOwner(filepath.Join(data, "format"))); err != nil {
			return nil, 0, err
		}
	}
	r, err := wal.NewRepairer(data)
	switch {
	case errors.Is(err, os.ErrNotExist), errors.Is(err, syscall.ENOTDIR):
		return nil, 0, fmt.Errorf("%w; give a data directory, or that of a partition in it", err)
	case errors.Is(err, wal.ErrInUse):
		return nil, 0, fmt.Errorf("%s is in use by another process: stop the node first, or have it check its logs with troupe log verify",
			data)
	case err != nil:
		return nil, 0, err
	}
	defer r.Close()
	r.DecodeState = replica.DescribeState
	if _, err := logDirs(dir, r.Pending()); err != nil { // a mistyped name must not discard the commit log
		return nil, 0, err
	}
	if found, err = repairCommitLog(r, apply); err != nil {
		return nil, 0, err
	}
	logs := []string{log}
	if log == "" { // only now, as an installation that was completed may have added one
		if logs, err = logDirs(dir, r.Pending()); err != nil {
			return found, 0, err
		}
	}
	more, err := repairLogs(r, logs, apply)
	return append(found, more...), len(logs), err
}

// becomeOwner makes root continue as the user who owns a file. The node could not open the files that root creates.
func becomeOwner(path string) error {
	var file syscall.Stat_t
	if os.Geteuid() != 0 || syscall.Stat(path, &file) != nil || file.Uid == 0 {
		return nil
	}
	uid, gid := int(file.Uid), int(file.Gid)
	if err := errors.Join(syscall.Setgroups([]int{gid}), syscall.Setgid(gid), syscall.Setuid(uid)); err != nil {
		return fmt.Errorf("changing to user %d, who owns %s: %w", uid, path, err)
	}
	return nil
}

// repairCommitLog examines the commit log, or replays and discards it. It returns a result if one of sharedFiles is corrupt.
func repairCommitLog(r *wal.Repairer, apply bool) (found []repairedLog, err error) {
	var damage *wal.Damage
	var affected []string
	if apply {
		damage, affected, err = r.Replay()
	} else if pending := r.Pending(); pending.Corrupt {
		damage, affected = pending.Damage, pending.Affected
	} else if pending.Damage != nil {
		err = errors.New(pending.Damage.Reason)
	}
	if damage == nil {
		return []repairedLog{}, err
	}
	return []repairedLog{{Log: filepath.Base(damage.File), Damage: []shownDamage{showDamage(*damage)}, Lost: []shownLost{},
		Affected: affected, Discarded: apply}}, nil
}

// repairLogs examines or repairs logs, and returns those that are damaged.
func repairLogs(r *wal.Repairer, logs []string, apply bool) (damagedLogs []repairedLog, err error) {
	do := r.Examine
	if apply {
		do = r.Repair
	}
	for _, log := range logs {
		done, err := do(filepath.Base(log))
		if err != nil {
			return damagedLogs, err
		}
		if len(done.Damage) == 0 {
			continue
		}
		shown := repairedLog{Log: filepath.Base(log), Copy: done.Copy, Lost: []shownLost{}}
		for _, d := range done.Damage {
			shown.Damage = append(shown.Damage, showDamage(d))
		}
		for _, l := range done.Lost {
			shown.Lost = append(shown.Lost, shownLost{l.FirstIndex, l.LastIndex, l.FirstOffset, l.NextOffset, l.EndMissing, l.Compacted})
		}
		damagedLogs = append(damagedLogs, shown)
	}
	return damagedLogs, nil
}

// printSharedRepair says what the repair of one of sharedFiles does.
func printSharedRepair(w io.Writer, l repairedLog, dir string) {
	if l.Log == commitLogName {
		printCommitLogRepair(w, l, dir)
		return
	}
	fmt.Fprintln(w, l.Damage[0])
	if len(l.Affected) > 0 {
		fmt.Fprintf(w, "  After the repair, the replicas of %s give up their votes and fetch everything from the other replicas. A\n"+
			"  partition without others continues with its records; after a power loss, the last ones may be missing.\n",
			wording.Counted(len(l.Affected), "log"))
	}
	if l.Discarded {
		fmt.Fprintf(w, "  The %s was rebuilt.\n", sharedFiles[l.Log])
		return
	}
	fmt.Fprintf(w, "  A node can't use the data directory like this. Rebuild the file: troupe log repair %s --apply\n", cli.ShellWord(dir))
}

// printCommitLogRepair says what the repair of a corrupt commit log may lose.
func printCommitLogRepair(w io.Writer, l repairedLog, dir string) {
	fmt.Fprintln(w, l.Damage[0])
	fmt.Fprintf(w, "  The last acknowledged records may be missing from %s; which records is unknown:\n",
		wording.Counted(len(l.Affected), "log"))
	for _, name := range l.Affected {
		fmt.Fprintf(w, "    %s\n", name)
	}
	fmt.Fprint(w, "  After the repair, their replicas give up their votes and fetch everything from the other replicas. A partition\n"+
		"  without others continues with what is left: missing records are lost, and their offsets are used again.\n")
	if l.Discarded {
		fmt.Fprintln(w, "  The rest of the commit log was replayed, and the commit log is discarded.")
		return
	}
	fmt.Fprintf(w, "  A node can't use the data directory like this. Replay the rest of the commit log and discard it:\n"+
		"  troupe log repair %s --apply\n", cli.ShellWord(dir))
}

func printRepaired(w io.Writer, found []repairedLog, all int, dir string) {
	summary := "%d of %s damaged\n"
	if len(found) > 0 && sharedFiles[found[0].Log] != "" {
		printSharedRepair(w, found[0], dir)
		found, summary = found[1:], "apart from the "+sharedFiles[found[0].Log]+", "+summary
	}
	for _, l := range found {
		fmt.Fprintln(w, l.Log)
		for _, d := range l.Damage {
			fmt.Fprintf(w, "  %s\n", d)
		}
		verb := "a repair drops"
		if l.Copy != "" {
			verb = "dropped"
		}
		if len(l.Lost) == 0 {
			fmt.Fprintf(w, "  %s no record\n", verb)
		}
		for _, lost := range l.Lost {
			if lost.Compacted {
				fmt.Fprintf(w, "  %s what compaction had left of offsets %d to %d\n", verb, lost.First, lost.Next-1)
				continue
			}
			fmt.Fprintf(w, "  %s entries %d to %d: %s from offset %d on\n", verb, lost.FirstIndex, lost.LastIndex,
				wording.Counted(lost.Next-lost.First, "record"), lost.First)
			if lost.EndMissing {
				fmt.Fprintf(w, "  and any number of further records, which left no trace: offsets from %d on are used again\n", lost.Next)
			}
		}
		if l.Copy != "" {
			fmt.Fprintf(w, "  the log as it was: %s\n", l.Copy)
		}
	}
	fmt.Fprintf(w, summary, len(found), wording.Counted(all, "log"))
	if len(found) > 0 && found[0].Copy == "" {
		fmt.Fprintf(w,
			"Partitions with other replicas are repaired from them when the node starts. For others, restore a backup, or drop\n"+
				"the corrupt entries: troupe log repair %s --apply\n", cli.ShellWord(dir))
	}
}
