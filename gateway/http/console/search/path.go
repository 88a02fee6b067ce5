package search

import (
	"fmt"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// wildcard in a path stands for every element or member.
const wildcard = "*"

// root is the name of the whole value, such as a number.
const root = "$"

// pathStep is the first step of a path as JSONPath, jq or JavaScript have it: a name in quotes, anything in brackets, or a plain name.
var pathStep = lazyregexp.New(`^\.?(?:\[\s*"([^"]+)"\s*\]|\[\s*'([^']+)'\s*\]|"([^"]+)"|'([^']+)'|\[\s*([\pL\pN_]+|\*|)\s*\]|([^.\[]+))`)

// parsePath returns a path with only dots between its names and indexes, for one as people know it from other tools: $.items[0].sku,
// .items[].sku, ["first name"] or /items/0/sku.
func parsePath(name string) (string, error) {
	if pointer, ok := strings.CutPrefix(name, "/"); ok && pointer != "" {
		return strings.ReplaceAll(pointer, "/", "."), nil
	}
	rest := name
	if name == root || strings.HasPrefix(name, "$.") || strings.HasPrefix(name, "$[") {
		rest = name[1:]
	}
	var steps []string
	for rest != "" {
		found := pathStep.FindStringSubmatch(rest)
		if found == nil {
			return "", fmt.Errorf(`invalid field %.80q at %.20q: a path has names, indexes from 0 and *, such as items[0].sku or `+
				`items[*].sku, and no filters, slices or .. in it. Write any other name as ["name"]`, name, rest)
		}
		step := strings.Join(found[1:], "")
		if step == "" {
			step = wildcard
		}
		steps, rest = append(steps, step), rest[len(found[0]):]
	}
	return strings.Join(steps, "."), nil
}
