package top

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/wording"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/ops/top"
)

// fitTop formats a snapshot for a terminal: sentences are wrapped, and tables lose columns on the right and rows until all fits.
func fitTop(s *top.Snapshot, rows, width, height int) string {
	if width < 2 || height < 2 {
		return formatTop(s, rows)
	}
	var sentences []string
	for line := range strings.Lines(formatTopSummary(s)) {
		sentences = append(sentences, splitLine(line, width-1)...)
	}
	for rows = min(rows, height); ; rows-- {
		lines := slices.Clone(sentences)
		for line := range strings.Lines(formatTopTables(s, rows)) {
			lines = append(lines, splitLine(line, width-1)[0])
		}
		if len(lines) < height || rows == 1 {
			return strings.Join(lines[:min(len(lines), height-1)], "\n") + "\n"
		}
	}
}

// splitLine splits a line into at least one part of at most width characters, at spaces where it can.
func splitLine(line string, width int) (parts []string) {
	rest := []rune(strings.TrimSuffix(line, "\n"))
	for len(rest) > width {
		end := width
		for end > 0 && rest[end] != ' ' {
			end--
		}
		end = cmp.Or(end, width)
		parts, rest = append(parts, string(rest[:end])), rest[end:]
	}
	return append(parts, string(rest))
}

func formatTop(s *top.Snapshot, rows int) string {
	return formatTopSummary(s) + formatTopTables(s, rows)
}

func formatTopSummary(s *top.Snapshot) string {
	var b strings.Builder
	const totals = "%s; per second: %s in, %s out, %s requests, %s errors\n"
	if s.Ready {
		fmt.Fprintf(&b, totals, wording.Counted(s.ActiveClients, "active client"), cli.Sized(int64(s.Total.BytesIn)),
			cli.Sized(int64(s.Total.BytesOut)), topNumber(s.Total.Requests), topNumber(s.Total.Errors))
	} else { // a zero would look like an idle cluster
		fmt.Fprintf(&b, totals, "- active clients", "-", "-", "-", "-")
		fmt.Fprintf(&b, "measuring: %d of %d seconds\n", s.Seconds, activity.Window)
	}
	if len(s.Missing) > 0 {
		fmt.Fprintf(&b, "warning: the figures lack nodes that did not respond: %s\n", cli.Joined(s.Missing))
	}
	if len(s.Findings) > 0 {
		b.WriteString("\n")
	}
	for i, f := range s.Findings {
		fmt.Fprintf(&b, "! %s\n", cli.Printable(f.Text, ""))
		if i+1 == len(s.Findings) || s.Findings[i+1].Kind != f.Kind {
			fmt.Fprintf(&b, "  %s\n", cli.Printable(f.Remedy, ""))
		}
	}
	return b.String()
}

func formatTopTables(s *top.Snapshot, rows int) string {
	const usage, traffic = "IN/S,OUT/S,REC/S,BATCH,REQ/S,ERR/S,THROTTLED", "IN/S,OUT/S,RECORDS IN/S,RECORDS OUT/S"
	slow := topTable("NODE,SLOW REQUESTS/S,QUOTA,QUEUE,DISK,REPLICATION", s.Slow, len(s.Slow), func(n top.SlowNode) []string {
		ms := func(v float64) string { return fmt.Sprintf("%.0f ms", v) }
		return []string{fmt.Sprint(n.Node), topNumber(n.Requests), ms(n.Quota), ms(n.Queue), ms(n.Disk), ms(n.Replication)}
	})
	clients := topTable("CLIENT,"+usage+",USER,ADDRESS,PROTOCOL,LIBRARY", s.Clients, rows, func(c top.Client) []string {
		return append(usageCells(cmp.Or(c.ID, "-"), c.Usage), c.User, cmp.Or(c.Address, "-"), c.Protocol,
			cmp.Or(strings.TrimSpace(c.Library+" "+c.Version), "-"))
	})
	topics := topTable("TOPIC,"+traffic, s.Topics, rows, func(t top.Topic) []string { return trafficCells(t.Topic, t) })
	partitions := topTable("PARTITION,"+traffic+",NODE", s.Partitions, rows, func(p top.Partition) []string {
		return append(trafficCells(fmt.Sprintf("%s:%d", p.Topic.Topic, p.Partition), p.Topic), fmt.Sprint(p.Node))
	})
	users := topTable("USER,"+usage+",CLIENTS", s.Users, rows, func(u top.User) []string {
		return append(usageCells(u.User, u.Usage), strconv.Itoa(u.Clients))
	})
	return slow + clients + topics + partitions + users
}

// topTable formats the first rows after an empty line, or nothing if there are none.
func topTable[R any](heading string, all []R, rows int, cells func(R) []string) string {
	if len(all) == 0 {
		return ""
	}
	lines := [][]string{strings.Split(heading, ",")}
	for _, row := range all[:min(len(all), rows)] {
		lines = append(lines, cells(row))
	}
	var b strings.Builder
	_ = cli.Table(&b, lines) // a Builder does not fail
	return "\n" + b.String()
}

func usageCells(name string, u top.Usage) []string {
	const longest = 48 // a browser's User-Agent would push the figures off the screen
	if letters := []rune(name); len(letters) > longest {
		name = string(letters[:longest-1]) + "…"
	}
	return []string{name, cli.Sized(int64(u.BytesIn)), cli.Sized(int64(u.BytesOut)), topNumber(u.RecordsIn), topNumber(u.BatchRecords),
		topNumber(u.Requests), topNumber(u.Errors), fmt.Sprintf("%.0f%%", 100*u.Throttled)}
}

func trafficCells(name string, t top.Topic) []string {
	return []string{name, cli.Sized(int64(t.BytesIn)), cli.Sized(int64(t.BytesOut)), topNumber(t.RecordsIn), topNumber(t.RecordsOut)}
}

// topNumber has a decimal only where it matters.
func topNumber(v float64) string {
	if v >= 10 {
		return fmt.Sprintf("%.0f", v)
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", v), ".0")
}
