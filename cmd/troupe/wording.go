package main

import (
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/configflag"
)

var (
	exclusiveFlags = lazyregexp.New(`^if any flags in the group \[.*\] are set none of the others can be; \[(.*)\] were all set$`)
	requiredFlags  = lazyregexp.New(`^at least one of the flags in the group \[(.*)\] is required$`)
	unknownConfig  = lazyregexp.New(`(Unknown topic config name: (.*)\.) DescribeConfigs lists those that there are\.`)
)

// inOurWords rewrites the errors of cobra and of the broker that are worded for programmers. They have no types to match.
func inOurWords(text string) string {
	if m := exclusiveFlags.FindStringSubmatch(text); m != nil {
		return flagList(m[1], "and") + " can't be combined; give only one of them"
	}
	if m := requiredFlags.FindStringSubmatch(text); m != nil {
		return "a flag is missing; give " + flagList(m[1], "or")
	}
	return unknownConfig.ReplaceAllStringFunc(text, func(found string) string {
		m := unknownConfig.FindStringSubmatch(found)
		if near := configflag.SimilarTopicConfigs(m[2]); len(near) > 0 {
			return m[1] + " Did you mean " + strings.Join(near, " or ") + "?"
		}
		return m[1] + " See docs/reference/configs.md, or `troupe topic describe TOPIC --configs`."
	})
}

// flagList turns "a b c" into "--a, --b and --c".
func flagList(names, conjunction string) string {
	list := "--" + strings.ReplaceAll(names, " ", ", --")
	if i := strings.LastIndex(list, ", "); i >= 0 {
		return list[:i] + " " + conjunction + list[i+1:]
	}
	return list
}
