package avro

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/troupe/troupe/gateway/schema"
)

// maxWastedSteps bounds the work on records and maps that a value without its type is tried with in vain. It can double with each level
// of nested unions.
const maxWastedSteps = 2_000_000

var errManyAttempts = errors.New(`finding the types of the value's unions takes too long: name them, as in {"Type": {...}}`)

// union writes a value that names its branch, as in {"string": "x"}, or one that does not.
func (e *encoding) union(n *node, v schema.Tree) error {
	e.steps += len(n.parts) / 16
	if v.Kind() != "object" {
		return e.untagged(n, v)
	}
	member := v.OnlyMember()
	if member == nil {
		return e.untaggedObject(n, v)
	}
	i, isTag := e.byName[partName{n, member.Name()}]
	if !isTag {
		return e.untaggedObject(n, v)
	}
	branch := n.parts[i].node
	err := e.attempt(n, i, member, e.standard)
	if err == nil || isLoss(err) || takesObject(branch) && member.Kind() == "object" || branch.kind == "array" && member.Kind() == "array" {
		return err
	}
	// The name may also be that of a record's only field, or a map's only key.
	if e.hasReadableForm(branch, member) && !e.isShadowed(n, member.Name()) {
		return e.attempt(n, i, member, e.readableForm)
	}
	untagged := e.untaggedObject(n, v)
	if untagged == nil || isLoss(untagged) {
		return untagged
	}
	if e.fatal == nil && e.hasReadableForm(branch, member) {
		return e.attempt(n, i, member, e.readableForm)
	}
	return cmp.Or(e.fatal, err)
}

func takesObject(n *node) bool { return n.kind == "record" || n.kind == "map" }

// isShadowed reports whether an object with one member of this name could be meant for the first record or map of a union.
func (c *codec) isShadowed(union *node, name string) bool {
	first := c.firstObject[union]
	_, isField := c.byName[partName{first, name}]
	return first != nil && (first.kind == "map" || isField)
}

// attempt writes a value as a branch of a union. After an error, it has written nothing.
func (e *encoding) attempt(union *node, i int, v schema.Tree, write func(*node, schema.Tree) error) error {
	length, doubt, minor, defaults := len(e.out), e.doubt, e.minor, e.defaults
	e.long(i)
	err := write(union.parts[i].node, v)
	if err != nil {
		e.steps += (len(e.out) - length) / 16
		e.out, e.doubt, e.minor, e.defaults = e.out[:length], doubt, minor, defaults
	}
	return err
}

// untagged writes a value other than an object as the first branch that takes it. Readable forms come last, so that a text which looks
// like a date is a string if the union has one.
func (e *encoding) untagged(n *node, v schema.Tree) (err error) {
	for i, b := range n.parts {
		if !e.takes(b.node, v.Kind()) {
			continue
		}
		err = e.attempt(n, i, v, e.standard)
		if err == nil {
			return e.checkRounding(n, b.node, v)
		} else if isLoss(err) || e.fatal != nil {
			return err
		}
	}
	for i, b := range n.parts {
		if e.hasReadableForm(b.node, v) {
			if err = e.attempt(n, i, v, e.readableForm); err == nil {
				return nil
			}
		}
	}
	if err != nil {
		return err
	}
	return noBranch(n, v)
}

// takes reports whether a type has values of a kind of JSON, other than objects.
func (c *codec) takes(n *node, kind string) bool {
	switch n.kind {
	case "int", "long":
		return kind == "number"
	case "float", "double":
		return kind == "number" || kind == "string"
	case "enum":
		return kind == "string"
	case "bytes", "fixed":
		return kind == "string" || kind == "number" && c.logical[n].takesNumber()
	}
	return kind == n.kind
}

func noBranch(union *node, v schema.Tree) error {
	var names []string
	for _, b := range union.parts[:min(len(union.parts), 20)] {
		names = append(names, b.name)
	}
	return fmt.Errorf("got %s, want a value of one of the types %.200q", v.Shown(), names)
}

// untaggedObject writes an object as the union's first record or map if it fits that, and otherwise as the only other one that it fits.
func (e *encoding) untaggedObject(n *node, v schema.Tree) error {
	length, doubt := len(e.out), e.doubt
	var closest error
	var chosen *node
	tried := 0
	for i, b := range n.parts {
		if !takesObject(b.node) {
			continue
		}
		tried++
		steps, wasted := e.steps, e.wasted
		err := e.attempt(n, i, v, e.standard)
		switch {
		case b.node == e.firstObject[n] && (err == nil || isLoss(err)):
			return err
		case err == nil && chosen != nil:
			e.out, e.doubt = e.out[:length], doubt
			return fmt.Errorf("the value fits both %.200s and %.200s: name its type, as in {%.200[1]q: {...}}", chosen.name, b.name)
		case err == nil:
			chosen = b.node
			continue
		case closest == nil || !isInField(closest) && isInField(err):
			closest = err
		}
		e.wasted = wasted + e.steps - steps
		if e.wasted > maxWastedSteps {
			e.fatal = cmp.Or(e.fatal, errManyAttempts)
		}
		if e.fatal != nil {
			return e.fatal
		}
	}
	switch {
	case chosen != nil:
		return nil
	case closest == nil:
		return noBranch(n, v)
	case isInField(closest) || tried == 1:
		return closest
	}
	return fmt.Errorf("%w, and the value fits no other type of its union; to see why, name the type, as in {%.200q: {...}}", closest,
		e.firstObject[n].name)
}

// isInField reports whether an object had the right members for a record, and a wrong value in one of them.
func isInField(err error) bool {
	_, ok := errors.AsType[*schema.FieldError](err)
	return ok
}

// checkRounding objects to a number that the chosen branch rounds, though the union has a type that holds it.
func (e *encoding) checkRounding(union, chosen *node, v schema.Tree) error {
	if chosen.kind != "float" && chosen.kind != "double" {
		return nil
	}
	text := string(v.Text())
	for _, kind := range []string{"long", "int", "double"} {
		i, has := e.byName[partName{union, kind}]
		if !has || union.parts[i].node.kind != kind || !holdsBetter(kind, chosen.kind, text) {
			continue
		}
		if kind == "double" && e.doubt != nil {
			break
		}
		err := fmt.Errorf("%.40s would be rounded to a %s: name its type, as in {%q: %.40[1]s}", text, chosen.kind, kind)
		if kind != "double" {
			return loss{err}
		}
		e.doubt = err // a program that prints a float sends such numbers
	}
	return nil
}

// holdsBetter reports whether a number that the chosen kind rounds fits another kind.
func holdsBetter(kind, chosen, text string) bool {
	exact, _ := strconv.ParseFloat(text, 64)
	stored := exact
	if chosen == "float" {
		stored, _ = strconv.ParseFloat(text, 32)
	}
	if kind == "double" {
		return stored != exact
	}
	n, err := strconv.ParseInt(text, 10, 64)
	return err == nil && (kind == "long" || n == int64(int32(n))) && strconv.FormatFloat(stored, 'f', 0, 64) != text
}
