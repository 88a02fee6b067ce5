package flagcheck

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/configflag"
)

// LayeredAnnotation marks a node's setting. A flag is its highest layer: an empty one overrides the variable and the file, and a later one
// overrides that of a unit or a wrapper.
const LayeredAnnotation = "layered"

// meaningfulIfEmpty has the flags whose empty value is neither a name nor a selector, as "--NAME" or "COMMAND --NAME". For credentials
// it means none, also if a variable has some.
var meaningfulIfEmpty = []string{
	"--user", "--password-file", "--token-file", "--tls-ca", "--tls-cert", "--tls-key", "--client-config", "--registry",
	"--from-config", "--source-config", "--reverse-config",
	"--key", "--key-separator", "--null", "--format",
	"create --prefix", "perf --topic-prefix", "local --object-store", "app --faults", "app --allow-exits",
}

// Forwarder is the value of a flag that only sets other flags, which are checked in its place.
type Forwarder interface{ Forwards() }

// WatchedValue keeps what was typed for a flag. It is judged after parsing, since settings also set values from variables and files.
type WatchedValue struct {
	pflag.Value
	typed []string
	// replaced means that one of these has replaced a different one.
	replaced bool
}

// watchedList is a WatchedValue that stays a pflag.SliceValue.
type watchedList struct {
	*WatchedValue
	pflag.SliceValue
}

// Set implements pflag.Value.
func (v *WatchedValue) Set(text string) error {
	before := v.String()
	if err := v.Value.Set(text); err != nil {
		return err
	}
	if v.Type() == (configflag.Assignments{}).Type() {
		key, _, _ := strings.Cut(text, "=")
		hasKey := func(earlier string) bool { return strings.HasPrefix(earlier, key+"=") }
		v.replaced = v.replaced || slices.ContainsFunc(v.typed, hasKey) && before != v.String()
	} else if !IsList(v) {
		v.replaced = v.replaced || len(v.typed) > 0 && before != v.String()
	}
	v.typed = append(v.typed, text)
	return nil
}

// IsList reports whether each occurrence of a flag adds to its value.
func IsList(v pflag.Value) bool {
	return strings.HasSuffix(v.Type(), "Slice") || strings.HasSuffix(v.Type(), "Array") || v.Type() == (configflag.Assignments{}).Type()
}

// GuardValues makes a command and its subcommands reject the values that they would drop, or take for another meaning.
func GuardValues(c *cobra.Command) {
	for _, sub := range c.Commands() {
		GuardValues(sub)
	}
	watched := map[string]*WatchedValue{}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if _, forwards := f.Value.(Forwarder); forwards {
			return
		}
		list, isSlice := f.Value.(pflag.SliceValue)
		watched[f.Name] = &WatchedValue{Value: f.Value}
		f.Value = watched[f.Name]
		if isSlice {
			f.Value = watchedList{watched[f.Name], list}
		}
	})
	c.Args = cobra.MatchAll(func(c *cobra.Command, _ []string) error {
		for _, name := range cli.SortedKeys(watched) {
			if err := watched[name].check(c, c.Flags().Lookup(name)); err != nil {
				return cli.Misusef("invalid --%s: %w", name, err)
			}
		}
		return nil
	}, c.Args)
}

// check does not repeat text, which may hold a secret.
func (v *WatchedValue) check(c *cobra.Command, f *pflag.Flag) error {
	_, layered := f.Annotations[LayeredAnnotation]
	hasCommas := strings.Contains(f.Usage, ",…`") || f.Name == "super-users"
	switch {
	case !v.replaced || layered && !hasCommas:
	case IsList(v):
		return errors.New("got two values for one key, want one")
	case hasCommas:
		return errors.New("got two values, want one: give the flag once, with the whole list")
	default:
		return errors.New("got two values, want one: give the flag once")
	}
	items := v.typed
	if strings.HasSuffix(v.Type(), "Slice") && len(items) > 0 {
		items = strings.Split(strings.Join(items, ","), ",")
	}
	mayBeEmpty := layered || slices.Contains(meaningfulIfEmpty, "--"+f.Name) || slices.Contains(meaningfulIfEmpty, c.Name()+" --"+f.Name)
	for _, item := range items {
		switch {
		case item == "" && !mayBeEmpty:
			return errors.New("got an empty value, as from a variable that is not set; name one, or omit the flag")
		case v.Type() == "duration" && strings.HasPrefix(v.String(), "-"):
			return fmt.Errorf("got %s, want a duration that is not negative", v)
		}
	}
	return nil
}

// GuardEmptyArguments makes a command and its subcommands reject an empty name. A KEY is no name, nor is an argument of a COMMAND.
func GuardEmptyArguments(c *cobra.Command) {
	for _, sub := range c.Commands() {
		GuardEmptyArguments(sub)
	}
	if c.HasSubCommands() {
		return
	}
	if c.Args == nil {
		c.Args = cobra.ArbitraryArgs
	}
	c.Args = cobra.MatchAll(c.Args, func(c *cobra.Command, args []string) error {
		for i, arg := range args {
			isLast := i > 0 && i == len(args)-1
			if arg == "" && !(isLast && strings.HasSuffix(c.Use, " KEY")) && !(i > 0 && strings.HasSuffix(c.Use, " COMMAND...")) {
				return cli.Misusef("argument %d is empty, as from a variable that is not set; usage: %s", i+1, c.UseLine())
			}
		}
		return nil
	})
}
