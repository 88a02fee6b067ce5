package schema

import (
	"fmt"
	"iter"
)

// Tree is a JSON value whose parts can be visited in any order, and more than once, without scanning its text again. The value is the
// first element, and each of its parts follows as a Tree.
type Tree []treeNode

type treeNode struct {
	name string
	text []byte
	// size is the length of the Tree that begins here.
	size int
}

// NewTree indexes a valid JSON text that has this shape. The memory is within Shape.Decoded.
func NewTree(text []byte, shape Shape) Tree {
	t, c := make(Tree, 0, shape.Values), Cursor(text)
	var read func(name string) error
	read = func(name string) error {
		at := len(t)
		t = append(t, treeNode{})
		text, err := c.Read(read)
		t[at] = treeNode{name, text, len(t) - at}
		return err
	}
	_ = read("") // it has no error of its own
	return t
}

// Name returns the name that a value has as a member of an object.
func (t Tree) Name() string { return t[0].name }

// Text returns the value as it is written.
func (t Tree) Text() []byte { return t[0].text }

// Kind returns "null", "boolean", "number", "string", "array" or "object".
func (t Tree) Kind() string {
	switch t[0].text[0] {
	case 'n':
		return "null"
	case 't', 'f':
		return "boolean"
	case '"':
		return "string"
	case '[':
		return "array"
	case '{':
		return "object"
	}
	return "number"
}

// Unquoted returns the characters of a string.
func (t Tree) Unquoted() string {
	c := Cursor(t[0].text)
	return c.Name()
}

// Parts returns the members of an object, or the elements of an array.
func (t Tree) Parts() iter.Seq[Tree] {
	return func(yield func(Tree) bool) {
		for rest := t[1:]; len(rest) > 0 && yield(rest[:rest[0].size]); {
			rest = rest[rest[0].size:]
		}
	}
}

// OnlyMember returns the member of an object that has exactly one, or nil.
func (t Tree) OnlyMember() Tree {
	if t.Kind() != "object" || len(t) == 1 || t[1].size != len(t)-1 {
		return nil
	}
	return t[1:]
}

// Shown returns a short form of the value for an error.
func (t Tree) Shown() string {
	if kind := t.Kind(); kind == "object" || kind == "array" {
		return "an " + kind
	}
	return fmt.Sprintf("%.40s", t.Text())
}
