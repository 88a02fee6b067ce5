// Package pattern compiles regular expressions that clients send, with bounded memory. The length of a pattern says little about
// its cost: each \pL is a table of 5 KB, and x{1000} a thousand instructions. So the cost is estimated before each stage, and
// charged to a Budget.
//
// The syntax is RE2's, as in package regexp. Matching takes time proportional to the text times Pattern.Instructions.
package pattern

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"
)

// ErrTooLarge is wrapped by the error for a pattern that exceeds what is left of a budget.
var ErrTooLarge = errors.New("the regular expression is too large")

// Upper estimates of what package regexp allocates, in bytes.
const (
	perByte        = 512       // of a pattern's text
	perClass       = 128 << 10 // a Unicode class such as \pL
	perFoldedClass = 256 << 10 // the same with (?i)
	perInstruction = 384
	// While it matches, it keeps the positions of all groups for each instruction. perInstruction covers the first few.
	perGroup, freeGroups = 64, 8
)

// Budget is the memory that compiling the patterns of one request may allocate.
type Budget struct {
	// Reserve, if set, is called with each charge before the memory is allocated. Its error ends the compilation.
	Reserve func(bytes int) error

	limit, used int
}

// NewBudget returns a budget of that many bytes.
func NewBudget(bytes int) *Budget { return &Budget{limit: bytes} }

// Pattern is a compiled regular expression.
type Pattern struct {
	re *regexp.Regexp
	// Instructions is an estimate of the size of its program.
	Instructions int
}

// MatchString reports whether the pattern matches a text.
func (p *Pattern) MatchString(text string) bool { return p.re.MatchString(text) }

// Compile compiles a pattern that may match any part of a text.
func (b *Budget) Compile(text string) (*Pattern, error) { return b.compile("", text, "") }

// CompileWhole compiles a pattern that must match the whole text.
func (b *Budget) CompileWhole(text string) (*Pattern, error) { return b.compile("^(?:", text, ")$") }

// Parse returns the syntax tree of a pattern, for a caller that matches it itself.
func (b *Budget) Parse(text string) (*syntax.Regexp, error) {
	if err := b.charge(parseCost(text)); err != nil {
		return nil, err
	}
	return syntax.Parse(text, syntax.Perl)
}

func (b *Budget) compile(before, text, after string) (*Pattern, error) {
	parsed, err := b.Parse(text) // alone, or "a)|(b" would be valid
	if err != nil {
		return nil, err
	}
	n := instructions(parsed)
	if err := b.charge(n * (perInstruction + perGroup*max(0, parsed.MaxCap()-freeGroups))); err != nil {
		return nil, err
	}
	// The empty group keeps regexp from building its one-pass matcher, which copies a class for each repetition: megabytes
	// for ^\pL{1,255}$.
	re, err := regexp.Compile("()" + before + text + after)
	if err != nil {
		return nil, err
	}
	return &Pattern{re, n}, nil
}

func (b *Budget) charge(bytes int) error {
	if bytes > b.limit-b.used {
		return fmt.Errorf("%w: with it, compiling would take more than %d MiB; use fewer repetitions, groups and Unicode classes",
			ErrTooLarge, b.limit>>20)
	}
	b.used += bytes
	if b.Reserve != nil {
		return b.Reserve(bytes)
	}
	return nil
}

// folds matches the flag that ignores case. With it, a range that ends beyond ASCII becomes a table, too.
var folds, wideRange = regexp.MustCompile(`\(\?[a-zA-Z]*i`), regexp.MustCompile(`-(\\[x0-7]|[^[:ascii:]])`)

// parseCost estimates what parsing a pattern twice allocates.
func parseCost(text string) int {
	classes, each := strings.Count(text, `\p`)+strings.Count(text, `\P`), perClass
	if folds.MatchString(text) {
		classes, each = classes+len(wideRange.FindAllStringIndex(text, -1)), perFoldedClass
	}
	return len(text)*perByte + classes*each
}

// instructions estimates the size of a pattern's program. The parser limits that to some millions.
func instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n += len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(1, re.Min, re.Max)
	}
	return n
}
