package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestReferenceIsCurrent generates the pages of docs/reference, and compares them with the files. With -rewrite it writes them.
//
//troupe:norace
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const command = "go test ./cmd/troupe -run TestReferenceIsCurrent -rewrite"
	for name, generate := range map[string]func(*testing.T, *markdown){
		"commands.md": commandReference, "configs.md": configReference, "metrics.md": metricReference, "kafka-api.md": kafkaReference,
	} {
		t.Run(name, func(t *testing.T) {
			var page markdown
			page.block("<!-- Generated from the code by `%s`. Don't edit. -->", command)
			generate(t, &page)
			path, want := filepath.Join("../../docs/reference", name), strings.Join(page.blocks, "\n\n")+"\n"
			if flag.Lookup("rewrite").Value.String() == "true" { // the flag of the script tests
				if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			got, err := os.ReadFile(path)
			if err != nil {
				t.Fatalf("%v: run `%s`", err, command)
			}
			gotLines, wantLines := strings.SplitAfter(string(got), "\n"), strings.SplitAfter(want, "\n")
			for i := range min(len(gotLines), len(wantLines)) { // the last of each is empty
				if gotLines[i] != wantLines[i] {
					t.Fatalf("%s:%d is out of date: run `%s`\ngot  %q\nwant %q", path, i+1, command, gotLines[i], wantLines[i])
				}
			}
		})
	}
}

// markdown is a page that is being generated.
type markdown struct{ blocks []string }

// block adds a heading, a paragraph or a list.
func (m *markdown) block(format string, args ...any) {
	m.blocks = append(m.blocks, fmt.Sprintf(format, args...))
}

func (m *markdown) fenced(language, text string) { m.block("```%s\n%s\n```", language, text) }

// table adds a table, unless it has no rows. The columns of the header are separated by " | ".
func (m *markdown) table(header string, rows [][]string) {
	if len(rows) == 0 {
		return
	}
	lines := []string{"| " + header + " |", strings.Repeat("| --- ", strings.Count(header, "|")+1) + "|"}
	inCell := strings.NewReplacer("|", `\|`, "\n", " ")
	for _, row := range rows {
		line := "|"
		for _, cell := range row {
			line += " " + inCell.Replace(cell) + " |"
		}
		lines = append(lines, line)
	}
	m.block("%s", strings.Join(lines, "\n"))
}

// asCode returns text in backticks, unless it is empty.
func asCode(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

var codeOrMarkup = regexp.MustCompile("`[^`]*`|[<*\\\\$~]|\\b_|\\]\\(")

// asProse escapes what Markdown would take for markup in a plain text. Code in backticks stays as it is.
func asProse(text string) string {
	return codeOrMarkup.ReplaceAllStringFunc(text, func(found string) string {
		if found[0] == '`' {
			return found
		}
		return found[:len(found)-1] + `\` + found[len(found)-1:]
	})
}

func TestPlainTextIsNotTakenForMarkdown(t *testing.T) {
	var page markdown
	page.table("a | b", [][]string{{asProse("<x> *y* __z a_b [c](d) `<*>`"), "1|2\n3"}})
	want := "| a | b |\n| --- | --- |\n| \\<x> \\*y\\* \\__z a_b [c]\\(d) `<*>` | 1\\|2 3 |"
	if got := page.blocks[0]; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
