package importing

import (
	"fmt"
	"io"
	"strings"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/mirror/importer"
)

// printImportReport prints how the clusters differ: a table of the topics, and a line for each other thing.
func printImportReport(out io.Writer, r *importer.Report) error {
	rows := [][]string{{"TOPIC", "STATE", "PARTITIONS", "OFFSETS", "MISSING HERE", "ADDED HERE"}}
	var notes []string
	note := func(format string, args ...any) { notes = append(notes, fmt.Sprintf(format, args...)) }
	for _, t := range r.Topics {
		rows = append(rows, []string{t.Topic, string(t.State), fmt.Sprint(t.Partitions), fmt.Sprint(t.Offsets), fmt.Sprint(t.Lag),
			fmt.Sprint(t.Added)})
		for _, c := range t.Configs {
			note("%s has %s=%s in the source, and %s here", t.Topic, c.Config, c.Source, c.Here)
		}
		for _, lost := range t.Lost {
			note("%s can't have %s", t.Topic, lost)
		}
		if t.Mismatch != "" {
			note("%s", t.Mismatch)
		}
		if t.State == importer.Unrelated {
			note("%s exists here, and is no copy: --exclude it, or delete it here", t.Topic)
		}
	}
	noteGroups(r, note)
	if r.ACLs > 0 {
		note("%s missing here", isOrAre(r.ACLs, "ACL"))
	}
	if r.Quotas > 0 {
		note("%s missing here", isOrAre(r.Quotas, "quota"))
	}
	noteExtra(r.ExtraACLs, "ACL", note)
	noteExtra(r.ExtraQuotas, "quota", note)
	if len(r.Users) > 0 {
		note("Kafka shows nobody the passwords of users. Create these with `troupe user add NAME`: %s", strings.Join(r.Users, ", "))
		note("  `troupe user import` adds them with their passwords, from a copy of Kafka's metadata log")
	}
	for _, d := range r.BrokerConfigs {
		note("%s", d)
	}
	for _, unknown := range r.Unknown {
		note("not compared: %s", strings.ReplaceAll(unknown, "\n", "; "))
	}
	if err := cli.Table(out, rows); err != nil {
		return err
	}
	for _, n := range notes {
		if _, err := fmt.Fprintln(out, cli.Printable(n, "")); err != nil {
			return err
		}
	}
	return nil
}

// warnOfLateRecords names what the source has got in finished topics, for runs that print no table.
func warnOfLateRecords(to io.Writer, r *importer.Report) {
	for _, t := range r.Topics {
		if t.State == importer.Finished && t.Mismatch != "" {
			cli.PrintWarnings(to, []string{t.Mismatch})
		}
	}
}

// shownDifferences is how many offsets, ACLs or quotas are printed. --json has all.
const shownDifferences = 20

func noteExtra(extra []string, what string, note func(string, ...any)) {
	if len(extra) > 0 {
		note("%s in force here, and not in the source:", isOrAre(len(extra), what))
	}
	for _, one := range extra[:min(len(extra), shownDifferences)] {
		note("  %s", one)
	}
	if more := len(extra) - shownDifferences; more > 0 {
		note("  and %d more; --json lists them", more)
	}
}

func noteGroups(r *importer.Report, note func(string, ...any)) {
	if r.Groups > 0 {
		note("%s with offsets in these topics, %s", wording.Counted(r.Groups, "group"), isOrAre(len(r.Offsets), "offset")+" different")
	}
	for _, c := range r.Offsets[:min(len(r.Offsets), shownDifferences)] {
		here := fmt.Sprint(c.Here)
		if c.Here < 0 {
			here = "none"
		}
		note("  %s on %s:%d: %d in the source, %s here", c.Group, c.Topic, c.Partition, c.Source, here)
	}
	if more := len(r.Offsets) - shownDifferences; more > 0 {
		note("  and %d more; --json lists them", more)
	}
	if len(r.ActiveGroups) > 0 {
		note("groups with members in the source, which may still commit there: %s", strings.Join(r.ActiveGroups, ", "))
	}
	if len(r.ShareGroups) > 0 {
		note("share groups that can't be copied, as a source before Kafka 4.1 does not tell their offsets: %s",
			strings.Join(r.ShareGroups, ", "))
	}
}

func isOrAre(n int, what string) string {
	if n == 1 {
		return "1 " + what + " is"
	}
	return fmt.Sprintf("%d %ss are", n, what)
}
