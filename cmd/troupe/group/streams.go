package group

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/ops/anygroup"
)

// printTasks prints what only a streams group has.
func (v *View) printTasks(out io.Writer) error {
	if len(v.MissingTopics) > 0 {
		fmt.Fprintf(out, "missing topics: %s\n", cli.Printable(strings.Join(v.MissingTopics, ", "), ""))
	}
	if v.Type != anygroup.Streams || len(v.Members) == 0 {
		return nil
	}
	rows := [][]string{{"MEMBER", "PROCESS", "ENDPOINT", "ACTIVE", "STANDBY"}}
	for _, m := range v.Members {
		rows = append(rows, []string{m.ID, m.Thread.Process, cmp.Or(m.Thread.Endpoint, "-"),
			cmp.Or(strings.Join(m.Thread.Active, ","), "-"),
			cmp.Or(strings.Join(m.Thread.Standby, ","), "-")})
	}
	fmt.Fprintln(out)
	return cli.Table(out, rows)
}
