package spellings

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/ops/units"
)

// spelling is a flag of rpk, kcat or Kafka's scripts. It becomes a hidden flag that sets ours, or it is rejected with advice. A name that
// the command has itself keeps its meaning.
type spelling struct {
	Names    string // separated by blanks: "-c --max-messages"
	Needs    string // the flag that a command must have for the spelling to apply; "": none
	isSwitch bool   // it takes no value
	// translate returns the flags to set, each as NAME=VALUE. If NAME is empty, VALUE is an argument.
	translate func(value string) ([]string, error)
	advice    string // instead of translate
}

// sameAs is another name for a flag that takes a value.
func sameAs(flag, names string) spelling {
	return spelling{Names: names, Needs: flag, translate: func(value string) ([]string, error) { return []string{flag + "=" + value}, nil }}
}

// asArgument is a flag whose value we take as an argument.
func asArgument(names string) spelling { return sameAs("", names) }

// switchFor is a flag without a value that stands for NAME=VALUE.
func switchFor(assignment, names string) spelling {
	flag, _, _ := strings.Cut(assignment, "=")
	translate := func(string) ([]string, error) { return []string{assignment}, nil }
	return spelling{Names: names, Needs: flag, isSwitch: true, translate: translate}
}

// implied is a flag without a value that requests what the command does anyway.
func implied(names string) spelling {
	return spelling{Names: names, isSwitch: true, translate: func(string) ([]string, error) { return nil, nil }}
}

// translated is a flag whose values differ from ours.
func translated(names string, translate func(string) ([]string, error)) spelling {
	return spelling{Names: names, translate: translate}
}

// advised is a flag that is rejected.
func advised(names, advice string) spelling { return spelling{Names: names, advice: advice} }

// Add adds the spellings of other tools to a command and all commands below it.
func Add(c *cobra.Command) {
	for _, sub := range c.Commands() {
		Add(sub)
	}
	c.Aliases = append(c.Aliases, strings.Fields(CommandAliases[cli.PathOf(c)])...)
	t := &translation{flags: c.Flags()}
	added := false
	for _, s := range spellingsOf(c) {
		for _, name := range strings.Fields(s.Names) {
			added = s.translate != nil && t.declare(name, s) || added
		}
	}
	if !added || c.Args == nil || c.RunE == nil {
		return
	}
	check, run := c.Args, c.RunE
	c.Args = func(c *cobra.Command, args []string) error {
		all := slices.Concat(t.arguments, args)
		// RunE is replaced only now, so that tests can find the source of a command by it.
		c.RunE = func(c *cobra.Command, _ []string) error { return run(c, all) }
		return check(c, all)
	}
}

// translation is what the spellings on one command line amount to.
type translation struct {
	flags     *pflag.FlagSet
	arguments []string
}

// declare adds a hidden flag, unless the name is taken.
func (t *translation) declare(name string, s spelling) bool {
	f := &pflag.Flag{Name: strings.TrimLeft(name, "-"), Value: spelledValue{t, name, s}, Hidden: true}
	if len(f.Name) == 1 {
		f.Shorthand = f.Name
	}
	if t.flags.Lookup(f.Name) != nil || t.flags.ShorthandLookup(f.Shorthand) != nil {
		return false
	}
	if s.isSwitch {
		f.NoOptDefVal = "true"
	}
	t.flags.AddFlag(f)
	return true
}

// set sets one of our flags for a spelling. It rejects a second, different value.
func (t *translation) set(name, value string) error {
	if name == "" {
		t.arguments = append(t.arguments, value)
		return nil
	}
	f := t.flags.Lookup(name)
	if f == nil {
		return fmt.Errorf("it stands for --%s, which this command does not have; leave it out", name)
	}
	given, before := f.Changed, f.Value.String()
	if err := t.flags.Set(name, value); err != nil {
		return wantedValue(f, errors.Unwrap(err)) // without the name of our flag
	}
	if given && !flagcheck.IsList(f.Value) && before != f.Value.String() {
		return fmt.Errorf("it sets --%s, which is already %s; give only one of them", name, before)
	}
	return nil
}

// spelledValue is the pflag.Value of a spelling.
type spelledValue struct {
	translation *translation
	name        string
	spelling    spelling
}

// Forwards implements flagcheck.Forwarder.
func (spelledValue) Forwards() {}

func (spelledValue) String() string { return "" }

func (v spelledValue) Type() string {
	if v.spelling.isSwitch {
		return "bool"
	}
	return "string"
}

func (v spelledValue) Set(value string) error {
	if v.spelling.isSwitch {
		if on, err := strconv.ParseBool(value); err != nil {
			return errors.New("want true or false")
		} else if !on {
			return nil
		}
	}
	assignments, err := v.spelling.translate(value)
	for _, a := range assignments {
		name, value, _ := strings.Cut(a, "=")
		err = errors.Join(err, v.translation.set(name, value))
	}
	return err
}

// ExplainFlagError turns an error of the flag parser into misuse. For an unknown flag it names our spelling, if there is one.
func ExplainFlagError(c *cobra.Command, err error) error {
	if args := c.Flags().Args(); c.HasSubCommands() && len(args) > 0 { // the flag belongs to an unknown command
		return cli.HoldsCommands(c, args)
	}
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		if v, ok := invalid.GetFlag().Value.(spelledValue); ok {
			return cli.Misusef("%s: %w", v.name, invalid.Unwrap()) // the value may be a secret
		}
		if wanted := wantedValue(invalid.GetFlag(), invalid.Unwrap()); !errors.Is(wanted, invalid.Unwrap()) {
			return cli.Misusef("invalid --%s: got %q, %w", invalid.GetFlag().Name, invalid.GetValue(), wanted)
		}
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return cli.Misuse(err)
	}
	name := "--" + unknown.GetSpecifiedName()
	if unknown.GetSpecifiedShortnames() != "" {
		name = name[1:]
	}
	for _, s := range spellingsOf(c) {
		if s.advice != "" && slices.Contains(strings.Fields(s.Names), name) {
			return cli.Misusef("unknown flag %s: %s", name, s.advice)
		}
	}
	var names []string
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			names = append(names, "--"+f.Name)
		}
	})
	if near := input.Nearest(name, names, min(2, (len(name)-1)/3)); near != "" {
		return cli.Misusef("%w; did you mean %s?", err, near)
	}
	return cli.Misuse(err)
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
	if n, err := units.ParseBytes(number.Num); err == nil && strings.HasSuffix(number.Num, "B") {
		return fmt.Errorf("want a whole number without a unit; %s is %d bytes", number.Num, n)
	}
	return errors.New("want a whole number without a unit")
}
