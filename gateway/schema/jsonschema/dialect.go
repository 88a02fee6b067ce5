package jsonschema

import (
	"errors"
	"fmt"
	"regexp/syntax"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// errUnsupported is wrapped by the error for a pattern that Java or JavaScript may accept, but that can't be matched here.
var errUnsupported = errors.New("unsupported syntax")

// construct is a part of a pattern that RE2 lacks. In a translation, it is a capturing group around its operand.
type construct struct {
	kind constructKind
	// negated is for lookarounds, and min, max and lazy for repetitions. max is -1 for no limit.
	negated, lazy bool
	min, max      int
	// group is the number of a capturing group, or of the one that a backreference names.
	group int
}

type constructKind int

const (
	capture constructKind = iota
	backreference
	lookahead
	lookbehind
	atomic
	repetition
)

// translation rewrites a pattern of JavaScript or Java for package regexp/syntax, which then finds the syntax errors.
type translation struct {
	rest   string
	pieces []string
	// atom is the piece at which the operand of a quantifier would begin, or -1, and open has those of the open groups.
	atom int
	open []int
	// constructs is indexed by the names of the groups in the translation.
	constructs []construct
	groups     int
	names      map[string]int
	err        error
}

var (
	quantifier   = lazyregexp.New(`^(?:[*+?]|\{(\d+)(,(\d*))?\})([?+]?)`)
	groupStart   = lazyregexp.New(`^\((?:\?(?:<?[=!]|>|P?<([^>()]+)>|([a-zA-Z-]*)[:)]))?`)
	escapeSyntax = lazyregexp.New(`(?s)^\\(?:u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}|u[[:xdigit:]]{4}|` +
		`[ux]\{[[:xdigit:]]{1,6}\}|x[[:xdigit:]]{2}|c[a-zA-Z]|[pP]\{[\w =]+\}|[pP][A-Z]|k<\w+>|0[0-7]{0,2}|[1-9]\d?|.)?`)
)

func translate(text string) (*translation, error) {
	t := &translation{rest: text, atom: -1, names: map[string]int{}}
	for t.rest != "" && t.err == nil {
		t.next()
	}
	return t, t.err
}

func (t *translation) next() {
	switch t.rest[0] {
	case '(':
		t.openGroup()
		return
	case ')':
		if t.pieces = append(t.pieces, t.take(1)); len(t.open) > 0 {
			t.atom, t.open = t.open[len(t.open)-1], t.open[:len(t.open)-1]
		}
		return
	case '|':
		t.pieces, t.atom = append(t.pieces, t.take(1)), -1
		return
	case '*', '+', '?', '{':
		if parts := quantifier.FindStringSubmatch(t.rest); parts != nil {
			t.repeat(parts)
			return
		}
	}
	piece := ""
	switch t.rest[0] {
	case '[':
		piece = t.class()
	case '\\':
		piece = t.escape(false)
	default:
		piece = t.takeRune()
	}
	t.atom, t.pieces = len(t.pieces), append(t.pieces, piece)
}

func (t *translation) take(n int) (taken string) {
	taken, t.rest = t.rest[:n], t.rest[n:]
	return taken
}

func (t *translation) takeRune() string {
	_, size := utf8.DecodeRuneInString(t.rest)
	return t.take(size)
}

// begin returns the opening of the group that stands for a construct.
func (t *translation) begin(c construct) string {
	t.constructs = append(t.constructs, c)
	return fmt.Sprintf("(?P<%d>", len(t.constructs)-1)
}

// wrap makes the last atom the operand of a construct.
func (t *translation) wrap(c construct) {
	t.pieces[t.atom] = t.begin(c) + t.pieces[t.atom]
	t.pieces = append(t.pieces, ")")
}

func (t *translation) openGroup() {
	parts := groupStart.FindStringSubmatch(t.rest)
	piece, name, flags := t.take(len(parts[0])), parts[1], parts[2]
	switch {
	case piece == "(" || name != "":
		t.groups++
		t.names[name] = t.groups
		piece = t.begin(construct{kind: capture, group: t.groups})
	case piece == "(?>":
		piece = t.begin(construct{kind: atomic})
	case piece == "(?=" || piece == "(?!":
		piece = t.begin(construct{kind: lookahead, negated: piece == "(?!"})
	case piece == "(?<=" || piece == "(?<!":
		piece = t.begin(construct{kind: lookbehind, negated: piece == "(?<!"})
	case strings.ContainsAny(flags, "duxU") && strings.Trim(flags, "dimsuxU-") == "":
		t.err = fmt.Errorf("%w %.20s", errUnsupported, piece)
	}
	if !strings.HasSuffix(piece, ")") {
		t.open = append(t.open, len(t.pieces))
	}
	t.pieces, t.atom = append(t.pieces, piece), -1
}

// repeat translates a quantifier. All of them become constructs, since RE2 limits the product of nested counts to 1,000.
func (t *translation) repeat(parts []string) {
	text := t.take(len(parts[0]))
	c := construct{kind: repetition, max: -1, lazy: parts[4] == "?"}
	count := func(digits string) int {
		n, _ := strconv.ParseInt(digits, 10, 32) // the nearest int32 for a larger one
		return int(n)
	}
	switch {
	case text[0] == '+':
		c.min = 1
	case text[0] == '?':
		c.max = 1
	case text[0] == '*':
	case parts[2] == "":
		c.min, c.max = count(parts[1]), count(parts[1])
	case parts[3] == "":
		c.min = count(parts[1])
	default:
		c.min, c.max = count(parts[1]), count(parts[3])
	}
	switch {
	case t.atom < 0:
		t.err = &syntax.Error{Code: syntax.ErrMissingRepeatArgument, Expr: text}
		return
	case c.max >= 0 && c.max < c.min:
		t.err = &syntax.Error{Code: syntax.ErrInvalidRepeatSize, Expr: text}
		return
	}
	if t.wrap(c); parts[4] == "+" {
		t.wrap(construct{kind: atomic})
	}
	t.atom = -1
}

// class translates a character class. As in JavaScript, [] matches nothing and [^] everything.
func (t *translation) class() string {
	for empty, meaning := range map[string]string{"[]": `[^\x00-\x{10FFFF}]`, "[^]": `(?s:.)`} {
		if strings.HasPrefix(t.rest, empty) {
			t.take(len(empty))
			return meaning
		}
	}
	var out strings.Builder
	for t.rest != "" && t.rest[0] != ']' {
		switch {
		case t.rest[0] == '\\':
			out.WriteString(t.escape(true))
		case t.rest[0] == '[' && out.Len() > 0: // not the start of [:alpha:]
			out.WriteString(`\` + t.take(1))
		case len(t.rest) > 2 && t.rest[:2] == `-\` && strings.IndexByte("dDsSwWpP", t.rest[2]) >= 0: // not a range
			out.WriteString(`\` + t.take(1))
		default:
			out.WriteString(t.takeRune())
		}
	}
	return out.String() + t.take(min(1, len(t.rest)))
}

// classes has the members of the classes that only Java has, by the letter of their escape or by their name.
var classes = map[string]string{
	"h":     `\t \x{A0}\x{1680}\x{180E}\x{2000}-\x{200A}\x{202F}\x{205F}\x{3000}`,
	"Alnum": "[:alnum:]", "Alpha": "[:alpha:]", "Blank": "[:blank:]", "Cntrl": "[:cntrl:]", "Digit": "[:digit:]", "Graph": "[:graph:]",
	"Lower": "[:lower:]", "Print": "[:print:]", "Punct": "[:punct:]", "Space": "[:space:]", "Upper": "[:upper:]", "XDigit": "[:xdigit:]",
}

// escape translates what begins with a backslash.
func (t *translation) escape(inClass bool) string {
	text := t.take(len(escapeSyntax.FindString(t.rest)))
	if len(text) == 1 {
		t.err = &syntax.Error{Code: syntax.ErrTrailingBackslash}
		return ""
	}
	switch letter, argument := text[1], strings.Trim(text[2:], "{}<>"); {
	case letter == 'h':
		return members(classes["h"], inClass)
	case (letter == 'p' || letter == 'P') && argument != "":
		return property(letter, argument, inClass)
	case letter == 'k' && argument != "" && !inClass:
		return t.backreference(text, t.names[argument])
	case letter >= '1' && letter <= '9' && !inClass:
		group, _ := strconv.Atoi(text[1:]) // escapeSyntax has found digits
		return t.backreference(text, group)
	case letter == 'Z' && !inClass:
		return t.begin(construct{kind: lookahead}) + `\z|\n\z)`
	case letter == 'R' && !inClass:
		return `(?:\r\n|[\n-\r\x{85}\x{2028}\x{2029}])`
	case letter == 'b' && inClass:
		return `\x08`
	case strings.IndexByte("AbBdDfnrsStvwWz", letter) >= 0:
		return text
	case strings.IndexByte("EGHNQVX123456789", letter) >= 0:
		t.err = fmt.Errorf("%w %s", errUnsupported, text)
	}
	return fmt.Sprintf(`\x{%X}`, character(text[1:]))
}

func (t *translation) backreference(text string, group int) string {
	if group == 0 || group > t.groups {
		t.err = fmt.Errorf("%w %.40s before its group", errUnsupported, text)
	}
	return t.begin(construct{kind: backreference, group: group}) + ")"
}

func members(class string, inClass bool) string {
	if inClass {
		return class
	}
	return "[" + class + "]"
}

// property translates \p and \P. RE2 has scripts and categories, without the prefixes of JavaScript and Java.
func property(letter byte, name string, inClass bool) string {
	if class := classes[name]; strings.HasPrefix(class, "[:") {
		if letter == 'P' {
			class = "[:^" + class[2:]
		}
		return members(class, inClass)
	}
	for _, prefix := range []string{"Is", "Script=", "script=", "sc=", "General_Category=", "general_category=", "gc="} {
		name = strings.TrimPrefix(name, prefix)
	}
	return fmt.Sprintf(`\%c{%s}`, letter, name)
}

// character returns what an escape stands for, which is given without its backslash.
func character(escape string) rune {
	number := func(digits string, base int) rune {
		n, _ := strconv.ParseInt(strings.Trim(digits, "{}"), base, 32) // escapeSyntax has found digits
		return rune(n)
	}
	first, size := utf8.DecodeRuneInString(escape)
	high, low, isPair := strings.Cut(escape[size:], `\u`)
	switch {
	case first == '0':
		return number(escape, 8)
	case first == 'e':
		return 0x1B
	case size == len(escape):
		return first
	case first == 'c':
		return rune(escape[1] % 32)
	case isPair:
		return utf16.DecodeRune(number(high, 16), number(low, 16))
	}
	return number(high, 16)
}
