package log

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/wal"
)

func Command(s cli.Shell) *cobra.Command {
	c := &cobra.Command{
		Use:   "log",
		Short: "Show and check the files of logs",
		Long: "The log commands read the files of one log (DATA/partitions/TOPICID-NUMBER), or of all logs in a data directory. dump\n" +
			"and verify change nothing, and can be used while the node runs. The last entry of a log may then look torn, as it is\n" +
			"still being written.\n" +
			"After a power loss, the last entries of a log may be only in the data directory's commit log. All three commands see the\n" +
			"logs as they are when the next start has replayed it.",
		Args: cli.HoldsCommands,
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
	}
	c.AddCommand(dumpCommand(), verifyCommand(s), repairCommand())
	return c
}

// logDirs returns the directories of the logs in dir: those of a data directory, including the missing ones, or else dir itself.
func logDirs(dir string, pending *wal.PendingReplay) ([]string, error) {
	const hint = "give a data directory, or that of a partition in it (DATA/partitions/TOPICID-NUMBER)"
	if pending.Denied != nil {
		return nil, adviseOnPermission(pending.Denied)
	}
	missing := pending.MissingLogs()
	if _, log := wal.DataDirectoryOf(dir); slices.Contains(missing, log) {
		return []string{dir}, nil
	}
	switch info, err := os.Stat(dir); {
	case errors.Is(err, fs.ErrPermission):
		return nil, adviseOnPermission(err)
	case err != nil:
		return nil, fmt.Errorf("%w; %s", err, hint)
	case !info.IsDir(), info.Name() == "partitions" && wal.IsDataDirectory(filepath.Join(dir, "..")):
		return nil, fmt.Errorf("%s is not a log; %s", dir, hint)
	}
	partitions := filepath.Join(dir, "partitions")
	entries, err := os.ReadDir(partitions)
	if errors.Is(err, fs.ErrNotExist) {
		return []string{dir}, nil
	}
	if err != nil {
		return nil, adviseOnPermission(fmt.Errorf("looking for logs: %w", err))
	}
	var all []string
	for _, e := range entries {
		if e.IsDir() {
			all = append(all, filepath.Join(partitions, e.Name()))
		}
	}
	for _, name := range missing {
		all = append(all, filepath.Join(partitions, name))
	}
	return all, nil
}

// adviseOnPermission adds the next step to an error about a file that this user may not open.
func adviseOnPermission(err error) error {
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("%w; run this command as the user that the node runs as", err)
	}
	return err
}

// shownDamage is a damaged range of a file.
type shownDamage struct {
	File   string `json:"file"`
	From   int64  `json:"from"`
	To     int64  `json:"to"`
	Index  uint64 `json:"first_index"`
	Reason string `json:"reason"`
}

func showDamage(d wal.Damage) shownDamage {
	return shownDamage{filepath.Base(d.File), d.From, d.To, d.FirstIndex, d.Reason}
}

func (d shownDamage) String() string {
	if sharedFiles[d.File] != "" || d.File == "manifest" || d.File == datadir.IdentityFile { // they have no entries
		return fmt.Sprintf("DAMAGED  %s: %s", d.File, d.Reason)
	}
	return fmt.Sprintf("DAMAGED  %s, bytes %d to %d, from index %d on: %s", d.File, d.From, d.To, d.Index, d.Reason)
}

// commitLogName is the name of the commit log's file. If that is corrupt, results list it like a log of that name.
const commitLogName = "commitlog"

// sharedFiles has the files that all logs of a data directory depend on, with their names in prose.
var sharedFiles = map[string]string{commitLogName: "commit log", "journal": "journal", "format": "format file"}

// printCommitLogAdvice explains a corrupt one of sharedFiles, if there is one. dir is the argument of the command.
func printCommitLogAdvice(w io.Writer, pending *wal.PendingReplay, dir string) {
	if !pending.Corrupt {
		return
	}
	data, _ := wal.DataDirectoryOf(dir)
	fmt.Fprintf(w, "The %s is corrupt, ", sharedFiles[filepath.Base(pending.Damage.File)])
	if len(pending.Affected) > 0 {
		fmt.Fprintf(w, "so %s may lack acknowledged records, ", wording.Counted(len(pending.Affected), "log"))
	}
	fmt.Fprintf(w, "and a node can't use the data directory.\nSee what a repair does: troupe log repair %s\n", cli.ShellWord(data))
}

// damaged is the error of a command that has found damage and has already reported it.
var damaged = &cli.ExitError{Code: cli.ExitFailed}
