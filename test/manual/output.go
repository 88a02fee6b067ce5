package manual

import (
	"regexp"
	"strings"
)

var pidName = regexp.MustCompile(`\bPID\d\b`)

// MatchOutput reports whether output is what a page states, and returns the names of process ids, each followed by its number.
// The number of blanks does not count. … stands for any text in a line, and on a line of its own for any lines. PID1 to PID9 stand for
// numbers.
func MatchOutput(output, stated string) (pids []string, ok bool) {
	squeeze := func(line string) string { return strings.Join(strings.Fields(line), " ") + "\n" }
	var got, want strings.Builder
	for line := range strings.Lines(output) {
		got.WriteString(squeeze(line))
	}
	for line := range strings.Lines(stated) {
		if line = squeeze(line); line == "…\n" {
			want.WriteString(`(?:.*\n)*`)
		} else {
			want.WriteString(pidName.ReplaceAllString(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*"), `(\d+)`))
		}
	}
	found := regexp.MustCompile(`\A` + want.String() + `\z`).FindStringSubmatch(got.String())
	if found == nil {
		return nil, false
	}
	for i, name := range pidName.FindAllString(stated, -1) {
		pids = append(pids, name, found[i+1])
	}
	return pids, true
}
