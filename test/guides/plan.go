package guides

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/manual"
)

// Block is an example of a guide, and what becomes of it.
type Block struct {
	manual.Example
	// IsOutput tells the output of the block before it from code.
	IsOutput bool
	// Unrun is the reason why no test runs the block, or empty.
	Unrun string

	step step
}

// step does what a reader does with a block.
type step func(r *reader, e manual.Example)

// Page is a page with examples to run.
type Page struct {
	Path   string
	Blocks []Block
	// By is set if a test in another package runs the blocks.
	By *OtherTest
}

// OtherTest names the test that runs all blocks of a page.
type OtherTest struct {
	Package, Name string
	// blocks is the number of the page's blocks of code, so that a new one is noticed.
	blocks int
}

var otherTests = map[string]*OtherTest{
	"docs/start/tutorial.md":             {"test/manual", "TestREADMEAndTutorialWorkAsWritten", 14},
	"docs/build/testing-applications.md": {"test/sim", "TestManualsSearchesRunInTheirOwnModule", 9},
}

// IsGuide reports whether the page is a guide. Of the manual's other pages, only the Go examples are run.
func (p Page) IsGuide() bool {
	return strings.HasPrefix(p.Path, "docs/start/") || strings.HasPrefix(p.Path, "docs/build/")
}

// Plan returns the pages to follow. It fails the test for a block that is neither run nor listed, and for a row that names no block.
func Plan(t testing.TB) (pages []Page) {
	t.Helper()
	_, inProgram := assemble(t)
	special, reasons := byBlock(t, steps), byBlock(t, unrun)
	for _, page := range manual.Pages(t) {
		p := Page{Path: page.Path, By: otherTests[page.Path]}
		for _, e := range page.Examples {
			isQuoted := strings.HasPrefix(e.Text, "// From ") // test/manual compares it with its file
			if p.IsGuide() || e.Language == "go" && !isQuoted {
				p.Blocks = append(p.Blocks, Block{Example: e, step: special[e], Unrun: reasons[e]})
			}
		}
		if len(p.Blocks) == 0 {
			continue
		}
		for _, err := range p.complete(inProgram) {
			t.Error(err)
		}
		pages = append(pages, p)
	}
	for path := range otherTests {
		if !slices.ContainsFunc(pages, func(p Page) bool { return p.Path == path }) {
			t.Errorf("%s: got no such guide, want its row removed from test/guides/plan.go", path)
		}
	}
	return pages
}

// complete gives the usual step to each block that has no row, and returns the mistakes.
func (p Page) complete(inProgram []manual.Example) (mistakes []error) {
	code := 0
	for i := range p.Blocks {
		b := &p.Blocks[i]
		isGo := slices.Contains(inProgram, b.Example)
		hasRow, followsScript := b.step != nil || b.Unrun != "", i > 0 && p.Blocks[i-1].Language == "sh"
		b.IsOutput = b.Language == "text" || b.Language == "json" && followsScript && !hasRow
		if !b.IsOutput {
			code++
		}
		switch {
		case b.Unrun != "" && (b.step != nil || isGo || p.By != nil):
			mistakes = append(mistakes, fmt.Errorf("%s: got a block that a test runs, want its row removed from test/guides/unrun.go", b))
		case hasRow || p.By != nil:
		case b.IsOutput && i > 0 && p.Blocks[i-1].Unrun != "":
			b.Unrun = p.Blocks[i-1].Unrun
		case b.IsOutput && i > 0 && !p.Blocks[i-1].IsOutput:
			b.step = (*reader).compare
		case b.Language == "sh":
			b.step = (*reader).shell
		case isGo:
			b.step = (*reader).runGo
		default:
			mistakes = append(mistakes, fmt.Errorf("%s: got a block that no test runs, want it run or listed: see test/guides/doc.go", b))
		}
	}
	if p.By != nil && code != p.By.blocks {
		mistakes = append(mistakes, fmt.Errorf("%s: got %d blocks of code, want %d: have %s run all, and correct test/guides/plan.go",
			p.Path, code, p.By.blocks, p.By.Name))
	}
	return mistakes
}

// rows has a value for some blocks, by the path of the page and a text that only one of its blocks has.
type rows[T any] map[string]map[string]T

func byBlock[T any](t testing.TB, table rows[T]) map[manual.Example]T {
	t.Helper()
	values := map[manual.Example]T{}
	for path, page := range table {
		for part, value := range page {
			values[find(t, path, part)] = value
		}
	}
	return values
}

// find returns the only block of a page that has a text.
func find(t testing.TB, path, part string) manual.Example {
	t.Helper()
	found := slices.DeleteFunc(manual.Read(t, path).Examples, func(e manual.Example) bool { return !strings.Contains(e.Text, part) })
	if len(found) != 1 {
		t.Fatalf("%s: got the blocks %v with %q, want one: correct or remove that text in test/guides", path, found, part)
	}
	return found[0]
}
