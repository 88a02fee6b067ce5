package jsonschema

import (
	"fmt"
	"regexp/syntax"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Patterns with lookarounds, backreferences or large counts need backtracking, which can take exponential time. Libraries stop it
// by the clock and for each match, which bounds no value with many strings. This matcher counts steps, so a survey can add up its
// work beforehand, and a result does not depend on the node's load.

const (
	// maxStepsPerByte limits a match: so many steps for each instruction of the pattern and each byte of the text.
	maxStepsPerByte = 32
	// maxChoices limits the stack of a match, in entries.
	maxChoices = 1 << 20
)

var errBacktracking = fmt.Errorf("it needs more than %d steps for each of its parts and each byte of the string, or more than %d "+
	"choices; use a shorter string or a simpler pattern", maxStepsPerByte, maxChoices)

// choicesFor returns the size of the stack for a text of that many bytes, and backtrackingBytes its memory while it grows.
func choicesFor(bytes int) int        { return min(maxChoices, 16*(bytes+64)) }
func backtrackingBytes(bytes int) int { return 24 * choicesFor(bytes) }

type operation int

const (
	opMatch     operation = iota
	opCharacter           // one of ranges
	opAssert              // the position is of the kind empty
	opChoice              // next, or else other
	opSave                // the position goes into register
	opReference           // the text between register and the one after it
	opLook                // other matches here, or does not if negated
	opAtomic              // the first match of other
	opEnter               // begins a repetition, which has its count in register, and where its last round began in the one after it
	opLoop                // another round of other, or next
	opRepeat              // ends a round
)

type instruction struct {
	construct
	op             operation
	next, other    int
	register       int
	ranges         []rune // pairs of the first and the last
	empty          syntax.EmptyOp
	backward, fold bool
}

// program is a compiled pattern. Its first instruction is opMatch.
type program struct {
	instructions     []instruction
	start, registers int
	constructs       []construct
}

func newProgram(re *syntax.Regexp, t *translation) *program {
	p := &program{instructions: []instruction{{op: opMatch}}, registers: 2 * (t.groups + 1), constructs: t.constructs}
	p.start = p.compile(re, 0, false)
	return p
}

func (p *program) add(i instruction) int {
	p.instructions = append(p.instructions, i)
	return len(p.instructions) - 1
}

var (
	assertions = map[syntax.Op]syntax.EmptyOp{
		syntax.OpBeginLine: syntax.EmptyBeginLine, syntax.OpEndLine: syntax.EmptyEndLine,
		syntax.OpBeginText: syntax.EmptyBeginText, syntax.OpEndText: syntax.EmptyEndText,
		syntax.OpWordBoundary: syntax.EmptyWordBoundary, syntax.OpNoWordBoundary: syntax.EmptyNoWordBoundary,
	}
	wildcards = map[syntax.Op][]rune{
		syntax.OpAnyChar: {0, unicode.MaxRune}, syntax.OpAnyCharNotNL: {0, '\n' - 1, '\n' + 1, unicode.MaxRune},
	}
)

// compile returns the instruction that matches re and continues at next. A lookbehind is matched backward.
func (p *program) compile(re *syntax.Regexp, next int, backward bool) int {
	last := func(i, of int) int { // instructions are added from the end
		if backward {
			return i
		}
		return of - 1 - i
	}
	switch re.Op {
	case syntax.OpEmptyMatch:
	case syntax.OpLiteral:
		for i := range re.Rune {
			ranges := casesOf(re.Rune[last(i, len(re.Rune))], re.Flags)
			next = p.add(instruction{op: opCharacter, next: next, ranges: ranges, backward: backward})
		}
	case syntax.OpConcat:
		for i := range re.Sub {
			next = p.compile(re.Sub[last(i, len(re.Sub))], next, backward)
		}
	case syntax.OpAlternate:
		first := p.compile(re.Sub[len(re.Sub)-1], next, backward)
		for _, sub := range slices.Backward(re.Sub[:len(re.Sub)-1]) {
			first = p.add(instruction{op: opChoice, next: p.compile(sub, next, backward), other: first})
		}
		return first
	case syntax.OpCapture:
		return p.compileConstruct(re, next, backward)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return p.add(instruction{op: opCharacter, next: next, ranges: wildcards[re.Op], backward: backward})
	case syntax.OpCharClass, syntax.OpNoMatch:
		return p.add(instruction{op: opCharacter, next: next, ranges: re.Rune, backward: backward})
	default:
		return p.add(instruction{op: opAssert, next: next, empty: assertions[re.Op]})
	}
	return next
}

// casesOf returns the ranges that a literal character matches.
func casesOf(r rune, flags syntax.Flags) []rune {
	ranges := []rune{r, r}
	for other := unicode.SimpleFold(r); flags&syntax.FoldCase != 0 && other != r; other = unicode.SimpleFold(other) {
		ranges = append(ranges, other, other)
	}
	slices.Sort(ranges)
	return ranges
}

func (p *program) compileConstruct(re *syntax.Regexp, next int, backward bool) int {
	index, _ := strconv.Atoi(re.Name) // the translation has named all groups
	c, operand := p.constructs[index], re.Sub[0]
	switch c.kind {
	case capture:
		before, after := 2*c.group, 2*c.group+1
		if backward {
			before, after = after, before
		}
		next = p.compile(operand, p.add(instruction{op: opSave, next: next, register: after}), backward)
		return p.add(instruction{op: opSave, next: next, register: before})
	case backreference:
		fold := re.Flags&syntax.FoldCase != 0
		return p.add(instruction{op: opReference, next: next, register: 2 * c.group, backward: backward, fold: fold})
	case lookahead, lookbehind:
		return p.add(instruction{construct: c, op: opLook, next: next, other: p.compile(operand, 0, c.kind == lookbehind)})
	case atomic:
		return p.add(instruction{op: opAtomic, next: next, other: p.compile(operand, 0, backward)})
	}
	count := p.registers
	p.registers += 2
	loop := p.add(instruction{construct: c, op: opLoop, next: next, register: count})
	round := p.compile(operand, p.add(instruction{construct: c, op: opRepeat, next: loop, register: count}), backward)
	round = p.add(instruction{op: opSave, next: round, register: count + 1})
	p.instructions[loop].other = round
	return p.add(instruction{op: opEnter, next: loop, register: count})
}

// stepsPerByte returns the limit of a match for each byte of the text, and for its end.
func (p *program) stepsPerByte() int { return maxStepsPerByte * len(p.instructions) }

// match reports whether the pattern matches a part of a text.
func (p *program) match(text string) (bool, error) {
	m := matcher{program: p, text: text, values: make([]int, p.registers), steps: p.stepsPerByte() * (len(text) + 1)}
	for at := 0; at <= len(text); at++ {
		if at < len(text) && !utf8.RuneStart(text[at]) {
			continue
		}
		end := m.run(p.start, at)
		if m.steps < 0 {
			return false, errBacktracking
		} else if end >= 0 {
			return true, nil
		}
	}
	return false, nil
}

type matcher struct {
	*program
	text   string
	values []int // of the registers
	stack  []choice
	steps  int // that are left
}

// choice is an instruction and a position to return to, or the complement of a register's number and the value to restore.
type choice struct{ target, value int32 }

func (m *matcher) push(target, value int) {
	if len(m.stack) >= choicesFor(len(m.text)) {
		m.steps = -1
		return
	}
	m.stack = append(m.stack, choice{int32(target), int32(value)})
}

func (m *matcher) set(register, value int) {
	m.push(^register, m.values[register])
	m.values[register] = value
}

// run returns the end of the first match that begins with an instruction at a position, or -1. A match leaves no choices behind,
// only what restores the registers.
func (m *matcher) run(next, at int) int {
	base := len(m.stack)
	for next != 0 {
		if m.steps--; m.steps < 0 {
			return -1
		}
		for next, at = m.step(&m.instructions[next], at); at < 0; {
			if len(m.stack) == base {
				return -1
			}
			c := m.stack[len(m.stack)-1]
			if m.stack = m.stack[:len(m.stack)-1]; c.target < 0 {
				m.values[^c.target] = int(c.value)
			} else {
				next, at = int(c.target), int(c.value)
			}
		}
	}
	m.steps -= len(m.stack) - base
	m.stack = m.stack[:base+len(slices.DeleteFunc(m.stack[base:], func(c choice) bool { return c.target >= 0 }))]
	return at
}

// step returns the next instruction and position. The position is -1 if the instruction fails.
func (m *matcher) step(i *instruction, at int) (int, int) {
	holds := true
	switch i.op {
	case opCharacter:
		r, size := m.runeAt(at, i.backward)
		index, isBound := slices.BinarySearch(i.ranges, r)
		holds, at = isBound || index%2 == 1, at+size
	case opAssert:
		before, _ := m.runeAt(at, true)
		after, _ := m.runeAt(at, false)
		holds = syntax.EmptyOpContext(before, after)&i.empty != 0
	case opChoice:
		m.push(i.other, at)
	case opSave:
		m.set(i.register, at)
	case opReference:
		at = m.repeatGroup(i, at)
	case opLook:
		holds = m.run(i.other, at) >= 0 != i.negated
	case opAtomic:
		at = m.run(i.other, at)
	case opEnter:
		m.set(i.register, 0)
	case opLoop:
		return m.loop(i, at), at
	case opRepeat:
		holds = at != m.values[i.register+1] || m.values[i.register] < i.min // or empty rounds would never end
		m.set(i.register, m.values[i.register]+1)
	}
	if !holds {
		at = -1
	}
	return i.next, at
}

// runeAt returns the character after or before a position, or -1, and the distance to its other end.
func (m *matcher) runeAt(at int, backward bool) (rune, int) {
	switch {
	case backward && at > 0:
		r, size := utf8.DecodeLastRuneInString(m.text[:at])
		return r, -size
	case !backward && at < len(m.text):
		return utf8.DecodeRuneInString(m.text[at:])
	}
	return -1, 0
}

func (m *matcher) loop(i *instruction, at int) int {
	switch count := m.values[i.register]; {
	case count < i.min:
		return i.other
	case count == i.max:
		return i.next
	case i.lazy:
		m.push(i.other, at)
		return i.next
	}
	m.push(i.next, at)
	return i.other
}

// repeatGroup matches a backreference. As in JavaScript, a group that has not matched is empty.
func (m *matcher) repeatGroup(i *instruction, at int) int {
	begin := m.values[i.register]
	group := m.text[begin:max(begin, m.values[i.register+1])]
	m.steps -= len(group)
	from, to, end := at, at+len(group), at+len(group)
	if i.backward {
		from, to, end = at-len(group), at, at-len(group)
	}
	if from < 0 || to > len(m.text) || m.text[from:to] != group && !(i.fold && strings.EqualFold(m.text[from:to], group)) {
		return -1
	}
	return end
}
