package configflag

import (
	"fmt"
	"sort"
	"strings"
)

// Pairs returns the entries of a map as sorted KEY=VALUE texts.
func Pairs(m map[string]string) []string {
	all := make([]string, 0, len(m))
	for k, v := range m {
		all = append(all, k+"="+v)
	}
	sort.Strings(all)
	return all
}

// Assignments is a repeatable flag KEY=VALUE, whose values are collected in a map.
type Assignments struct{ Values *map[string]string }

func (a Assignments) String() string {
	if a.Values == nil {
		return ""
	}
	return strings.Join(Pairs(*a.Values), ",")
}

func (a Assignments) Type() string { return "KEY=VALUE" }

func (a Assignments) Set(pair string) error {
	key, value, ok := strings.Cut(pair, "=")
	if !ok || key == "" {
		return fmt.Errorf("%q is not KEY=VALUE", pair)
	}
	if *a.Values == nil {
		*a.Values = map[string]string{}
	}
	(*a.Values)[key] = value
	return nil
}
