// Package manual reads the repository's Markdown pages, so that tests can check them and run their examples.
//
// An example is a fenced block. Its language says what it is: `sh` has commands, and `text` has output. The package serves this
// repository's tests and is not part of the public API. It is not internal because tests in every folder import it.
package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Page is a Markdown file.
type Page struct {
	Path     string // from the repository's root, with slashes
	Text     string
	Prose    string   // Text with an empty line for each line of an example
	Anchors  []string // of the headings, as GitHub makes them
	Examples []Example
}

// Example is a fenced block of a page.
type Example struct {
	Path     string // of the page
	Line     int    // of the opening fence
	Section  string // the anchor of the last heading before it
	Language string // the word after the opening fence
	Text     string // without the fences and their indentation
}

// String returns the file and line of the example.
func (e Example) String() string { return fmt.Sprintf("%s:%d", e.Path, e.Line) }

// Root returns the repository's root directory.
func Root(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for err == nil {
		if _, err = os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		if parent := filepath.Dir(dir); parent != dir {
			dir, err = parent, nil
		}
	}
	t.Fatalf("find the repository's root: %v", err)
	return ""
}

// Read returns the page at a path from the repository's root, such as docs/build/clients.md.
func Read(t testing.TB, path string) Page {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Root(t), path))
	if err != nil {
		t.Fatal(err)
	}
	page, err := Parse(path, string(text))
	if err != nil {
		t.Fatal(err)
	}
	return page
}

// Pages returns the manual: README.md and all pages below docs.
func Pages(t testing.TB) []Page {
	t.Helper()
	pages := []Page{Read(t, "README.md")}
	err := fs.WalkDir(os.DirFS(Root(t)), "docs", func(path string, _ fs.DirEntry, err error) error {
		if err == nil && strings.HasSuffix(path, ".md") {
			pages = append(pages, Read(t, path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// Section returns the examples in a language between the heading with this anchor and the next heading. It fails the test if there
// are none, so that a renamed heading can't turn a test off.
func (p Page) Section(t testing.TB, anchor, language string) (found []Example) {
	t.Helper()
	for _, e := range p.Examples {
		if e.Section == anchor && e.Language == language {
			found = append(found, e)
		}
	}
	if len(found) == 0 {
		t.Fatalf("%s#%s has no example in the language %q", p.Path, anchor, language)
	}
	return found
}

var (
	openingFence = regexp.MustCompile("^( *)(```+)([^`\\s]*)[^`]*$")
	heading      = regexp.MustCompile(`^#{1,6} +(.*?) *$`)
	link         = regexp.MustCompile(`\[([^\]]*)\]\([^)]*\)`)
	punctuation  = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// Parse splits the text of a page.
func Parse(path, text string) (Page, error) {
	page := Page{Path: path, Text: text}
	lines := strings.Split(text, "\n")
	section, uses := "", map[string]int{}
	for i := 0; i < len(lines); i++ {
		if m := heading.FindStringSubmatch(lines[i]); m != nil {
			section = anchorOf(m[1], uses)
			page.Anchors = append(page.Anchors, section)
		}
		fence := openingFence.FindStringSubmatch(lines[i])
		if fence == nil {
			continue
		}
		e := Example{Path: path, Line: i + 1, Section: section, Language: fence[3]}
		var body strings.Builder
		for lines[i], i = "", i+1; i < len(lines) && strings.TrimSpace(lines[i]) != fence[2]; i++ {
			body.WriteString(strings.TrimPrefix(lines[i], fence[1]) + "\n")
			lines[i] = ""
		}
		if i == len(lines) {
			return Page{}, fmt.Errorf("%s: the fence is never closed", e)
		}
		lines[i], e.Text = "", body.String()
		page.Examples = append(page.Examples, e)
	}
	page.Prose = strings.Join(lines, "\n")
	return page, nil
}

// anchorOf returns the anchor of a heading. A repeated one gets a number.
func anchorOf(title string, uses map[string]int) string {
	anchor := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(link.ReplaceAllString(title, "$1")), ""), " ", "-")
	if uses[anchor]++; uses[anchor] > 1 {
		return fmt.Sprintf("%s-%d", anchor, uses[anchor]-1)
	}
	return anchor
}
