package log

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"net/http"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/coordinator/bootstrap"
	httpapi "github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/ops/units"
	"github.com/troupe/troupe/wal"
)

// verifiedLog is the result of log verify for one log.
type verifiedLog struct {
	Log     string        `json:"log"`
	Entries int64         `json:"entries"`
	Bytes   int64         `json:"bytes"`
	Damage  []shownDamage `json:"damage"`
	// Replay is how many of the entries are only in the commit log. The next start writes them to the log's files.
	Replay int64 `json:"replay_entries,omitempty"`
}

// defaultVerifyRate is the rate at which a node's logs are read unless the user chooses another. It leaves most of a disk
// to clients.
const defaultVerifyRate = "64MiB"

func verifyCommand(s cli.Shell) *cobra.Command {
	var o cli.Operator
	var rate string
	c := &cobra.Command{
		Use:   "verify [DIR]",
		Short: "Check every entry of logs, and report corruption",
		Long: "verify has a running node read and check its logs. If a partition is corrupt and has other replicas, the node fetches\n" +
			"what is corrupt from them. The exit code is 1 if corruption remains.\n" +
			"It also reads the manifests and objects of the tiered partitions that the node leads.\n" +
			"With DIR, it only reads the files of one log, or of every log in a data directory. It then also reports a torn write at\n" +
			"the end of a log, which the next start removes.",
		Args: cli.Arguments(cobra.MaximumNArgs(1)),
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		limit, err := units.ParseBytes(rate)
		if err != nil {
			return cli.Misusef("--rate %s: %w", rate, err)
		}
		if limit == math.MaxInt64 { // off
			limit = 0
		}
		if len(args) == 0 {
			return verifyNode(&o, c, limit)
		}
		return verifyFiles(c, args[0], limit, o.AsJSON)
	}
	s.OperatorFlags(c, &o)
	c.Flags().StringVar(&rate, "rate", defaultVerifyRate, "how many `BYTES` to read in a second at most, or off")
	return c
}

// verifyFiles checks the logs in a directory, and the files that they share.
func verifyFiles(c *cobra.Command, root string, rate int64, asJSON bool) error {
	pending := wal.ReadPendingReplay(root)
	dirs, err := logDirs(root, pending)
	if err != nil {
		return err
	}
	shared := pending.Damage
	if err := datadir.CheckIdentity(root); shared == nil && errors.Is(err, bootstrap.ErrDamaged) {
		shared = &wal.Damage{File: datadir.IdentityFile, Reason: err.Error()}
	}
	all, broken, pace := []verifiedLog{}, shared != nil, wal.Pace(c.Context(), rate)
	for _, dir := range dirs {
		v, err := verifyLog(pending, dir, pace)
		if err != nil {
			return adviseOnPermission(err)
		}
		all = append(all, v)
		broken = broken || len(v.Damage) > 0
	}
	if err := printVerified(c.OutOrStdout(), asJSON, all, shared); err != nil {
		return err
	}
	if !asJSON {
		printCommitLogAdvice(c.OutOrStdout(), pending, root)
	}
	if broken {
		return damaged
	}
	return nil
}

// verifyNode has a node verify its logs, and prints each result as soon as it is known.
func verifyNode(o *cli.Operator, c *cobra.Command, rate int64) error {
	a, err := o.Send(c.Context(), http.MethodPost, fmt.Sprintf("/admin/logs/verify?rate=%d", rate), nil)
	if err != nil {
		return err
	}
	defer a.Body.Close()
	broken, out := false, c.OutOrStdout()
	for lines := json.NewDecoder(a.Body); ; {
		var v httpapi.Verified
		if err := lines.Decode(&v); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return fmt.Errorf("reading the response of %s: %w; the logs after the last one shown were not verified", o.HTTP, err)
		}
		if v.Error != "" {
			return errors.New(v.Error)
		}
		broken = broken || len(v.Damage) > 0 && !v.Repaired
		if o.AsJSON {
			if err := json.NewEncoder(out).Encode(v); err != nil {
				return err
			}
			continue
		}
		state := "whole"
		if v.Repaired {
			state = "was damaged, and is repaired from another replica"
		} else if len(v.Damage) > 0 {
			state = "DAMAGED"
		}
		fmt.Fprintf(out, "%s:%d: %d bytes, %s\n", v.Topic, v.Partition, v.Bytes, state)
		for _, d := range v.Damage {
			fmt.Fprintf(out, "  %s\n", shownDamage(d))
		}
	}
	if broken {
		return damaged
	}
	return nil
}

// verifyLog checks one log. A log that can't be read at all counts as damaged, so that the other logs are still
// checked. Only a lack of permission is an error.
func verifyLog(pending *wal.PendingReplay, dir string, pace func(int64) error) (verifiedLog, error) {
	v := verifiedLog{Log: filepath.Base(dir), Damage: []shownDamage{}}
	damages, err := pending.Inspect(dir, func(e wal.Entry) error {
		v.Entries++
		if e.Replayed {
			v.Replay++
		}
		v.Bytes += e.To - e.From
		return pace(e.To - e.From)
	})
	if errors.Is(err, fs.ErrPermission) {
		return v, err
	}
	for _, d := range damages {
		v.Damage = append(v.Damage, showDamage(d))
	}
	if err != nil {
		v.Damage = append(v.Damage, shownDamage{File: v.Log, Reason: err.Error()})
	}
	return v, nil
}

func printVerified(w io.Writer, asJSON bool, all []verifiedLog, commitLog *wal.Damage) error {
	if asJSON {
		if commitLog != nil {
			all = append(all, verifiedLog{Log: commitLogName, Damage: []shownDamage{showDamage(*commitLog)}})
		}
		return cli.PrintJSON(w, all)
	}
	for _, v := range all {
		state := "whole"
		if len(v.Damage) > 0 {
			state = "DAMAGED"
		}
		if _, err := fmt.Fprintf(w, "%s: %d entries in %d bytes, %s\n", v.Log, v.Entries, v.Bytes, state); err != nil {
			return err
		}
		if v.Replay > 0 {
			fmt.Fprintf(w, "  the commit log has %d of them, which the next start replays\n", v.Replay)
		}
		for _, d := range v.Damage {
			fmt.Fprintf(w, "  %s\n", d)
		}
	}
	if commitLog != nil {
		fmt.Fprintln(w, showDamage(*commitLog))
	}
	return nil
}
