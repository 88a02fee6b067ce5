package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
)

var (
	exclusiveFlags = regexp.MustCompile(`^if any flags in the group \[.*\] are set none of the others can be; \[(.*)\] were all set$`)
	requiredFlags  = regexp.MustCompile(`^at least one of the flags in the group \[(.*)\] is required$`)
	unknownConfig  = regexp.MustCompile(`(Unknown topic config name: (.*)\.) DescribeConfigs lists those that there are\.`)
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
		if near := similarTopicConfigs(m[2]); len(near) > 0 {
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

// similarTopicConfigs returns the topic configs that begin with a name, or else the one that it misspells.
func similarTopicConfigs(name string) (similar []string) {
	var names []string
	for _, key := range configs.Keys(msg.TopicResource) {
		names = append(names, key.Name)
		if strings.HasPrefix(key.Name, name+".") {
			similar = append(similar, key.Name)
		}
	}
	if near := input.Nearest(name, names, 2); len(similar) == 0 && near != "" && near != name {
		return []string{near}
	}
	return similar
}

// wantedValue replaces an error of Go's parsers by what the flag takes. It returns other errors unchanged.
func wantedValue(f *pflag.Flag, err error) error {
	kind := f.Value.Type()
	var number *strconv.NumError
	switch {
	case kind == "duration" && strings.HasPrefix(err.Error(), "time: "):
		return errors.New("want a duration with ms, s, m or h, such as 30s")
	case !errors.As(err, &number):
		return err
	case errors.Is(err, strconv.ErrRange):
		return fmt.Errorf("%s is out of range", number.Num)
	case kind == "bool":
		return errors.New("want true or false")
	case strings.HasPrefix(kind, "float"):
		return errors.New("want a number, such as 0.5")
	case strings.HasSuffix(kind, "Slice"):
		return errors.New("want whole numbers, separated by commas")
	case strings.HasPrefix(kind, "uint"):
		return errors.New("want a whole number, 0 or more, without a unit")
	}
	if n, err := input.ParseBytes(number.Num); err == nil && strings.HasSuffix(number.Num, "B") {
		return fmt.Errorf("want a whole number without a unit; %s is %d bytes", number.Num, n)
	}
	return errors.New("want a whole number without a unit")
}
