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

// writePage replaces the sections that were reported, each with the command that has measured it.
func (o Options) writePage(command string) error {
	if len(*o.reported) == 0 {
		return fmt.Errorf("writing %s: this benchmark has no section there; leave out -write", o.page)
	}
	content, err := os.ReadFile(o.page)
	if err != nil {
		return err
	}
	caption := fmt.Sprintf("Medians of %d rounds", o.Rounds)
	if o.Rounds == 1 {
		caption = "One round"
	}
	page := string(content)
	for _, s := range *o.reported {
		begin := "<!-- bench " + s.name + " -->\n"
		before, rest, _ := strings.Cut(page, begin)
		_, after, found := strings.Cut(rest, sectionEnd)
		if !found {
			return fmt.Errorf("writing %s: add the lines %q and %q where the table belongs", o.page, strings.TrimSpace(begin), sectionEnd)
		}
		page = fmt.Sprintf("%s%s%s of `%s`:\n%s\n%s%s", before, begin, caption, command, s.text, sectionEnd, after)
	}
	return os.WriteFile(o.page, []byte(page), 0o644)
}

// commandLine returns how to run the command again, without the paths and ports of this machine.
func commandLine(name string) string {
	line := strings.TrimSuffix("go run ./test/bench/"+name, "/bench")
	flag.Visit(func(f *flag.Flag) {
		switch value := f.Value.String(); {
		case slices.Contains([]string{"write", "troupe", "port", "limit", "dir"}, f.Name):
		case f.Name == "release" || f.Name == "beside":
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
