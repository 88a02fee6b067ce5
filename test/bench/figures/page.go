package figures

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// section is a part of a page, between the lines <!-- bench NAME --> and sectionEnd.
type section struct{ name, text string }

const sectionEnd = "<!-- end -->"

// Report prints a table. With -write, it replaces the page's section of that name if the command succeeds.
func (o Options) Report(name string, table interface{ Print(io.Writer) }) {
	var text strings.Builder
	text.WriteString("\n")
	table.Print(&text)
	fmt.Print(text.String())
	*o.reported = append(*o.reported, section{name, text.String()})
}

// writePage replaces the page's sections that were reported, each with the command that has measured it.
func (o Options) writePage(path, command string) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	caption := fmt.Sprintf("Medians of %d rounds", o.Rounds)
	if o.Rounds == 1 {
		caption = "One round"
	}
	page := string(content)
	var missing []string
	for _, s := range *o.reported {
		begin := "<!-- bench " + s.name + " -->\n"
		before, rest, _ := strings.Cut(page, begin)
		if _, after, found := strings.Cut(rest, sectionEnd); found {
			page = fmt.Sprintf("%s%s%s of `%s`:\n%s\n%s%s", before, begin, caption, command, s.text, sectionEnd, after)
		} else {
			missing = append(missing, s.name)
		}
	}
	if len(missing) == len(*o.reported) {
		return fmt.Errorf("writing %s: it has none of the measured sections %q: add the lines <!-- bench NAME --> and %s, or leave it out",
			path, missing, sectionEnd)
	}
	return os.WriteFile(path, []byte(page), 0o644)
}

// commandLine returns how to run the command again, without the paths and ports of this machine.
func commandLine(name string) string {
	line := strings.TrimSuffix("go run ./test/bench/"+name, "/bench")
	flag.Visit(func(f *flag.Flag) {
		switch value := f.Value.String(); {
		case slices.Contains([]string{"write", "troupe", "port", "limit", "dir"}, f.Name):
		case f.Name == "release":
			line += " -" + f.Name + "=FILE"
		case value == "true":
			line += " -" + f.Name
		case strings.ContainsAny(value, " |"):
			line += fmt.Sprintf(" -%s=%q", f.Name, value)
		default:
			line += " -" + f.Name + "=" + value
		}
	})
	return line
}
