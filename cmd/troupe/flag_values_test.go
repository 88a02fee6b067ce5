package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/flagcheck"
)

// takesEmpty has the flags that accept an empty value, as "--NAME" for all commands or "COMMAND --NAME", with the value's meaning.
var takesEmpty = map[string]string{
	"--user": "no credentials", "--password-file": "no file", "--token-file": "no token", "--tls-ca": "no TLS",
	"--tls-cert": "no certificate", "--tls-key": "no key", "--client-config": "no file", "--registry": "that of the cluster",
	"--from-config": "no credentials", "--source-config": "no credentials", "--reverse-config": "no credentials",
	"--key": "an empty key", "--null": "empty is null", "--key-separator": "no separator", "--format": "print nothing",
	"create --prefix": "the source's names", "perf --topic-prefix": "no prefix", "local --object-store": "no store",
	"app --faults": "no faults", "app --allow-exits": "no exits",
}

// lookUpFlag returns the entry of a table such as takesEmpty.
func lookUpFlag(table map[string]string, c *cobra.Command, f *pflag.Flag) bool {
	return table["--"+f.Name] != "" || table[c.Name()+" --"+f.Name] != ""
}

// eachFlag visits the flags of all commands, without the spellings of other tools, which set these.
func eachFlag(visit func(*cobra.Command, *pflag.Flag)) {
	for _, c := range commandTree(manualRoot()) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if _, isSpelling := f.Value.(flagcheck.Forwarder); !isSpelling {
				visit(c, f)
			}
		})
	}
}

// twoValues returns different values that a flag can parse.
func twoValues(f *pflag.Flag) (string, string) {
	if f.Name == "include" {
		return "_schemas", "__transaction_state"
	}
	switch f.Value.Type() {
	case "bool":
		return "true", "false"
	case "duration":
		return "71s", "72s"
	case "KEY=VALUE":
		return "k=71", "k=72"
	case "func":
		return "acls", "topics"
	}
	return "71", "72"
}

// objectionTo returns the error that names a flag with these values, or "".
func objectionTo(c *cobra.Command, f *pflag.Flag, values ...string) string {
	args := strings.Fields(cli.PathOf(c))
	for _, value := range values {
		args = append(args, "--"+f.Name+"="+value)
	}
	err := parseCommandLine(args)
	if err == nil || !strings.Contains(err.Error(), "invalid --"+f.Name+":") && !strings.Contains(err.Error(), f.Name+`" flag`) {
		return ""
	}
	return err.Error()
}

// keepsBoth reports whether a flag is a list.
func keepsBoth(c *cobra.Command, f *pflag.Flag, first, second string) bool {
	path := strings.Fields(cli.PathOf(c))
	fresh, _, _ := manualRoot(path...).Find(path)
	err := fresh.ParseFlags([]string{"--" + f.Name + "=" + first, "--" + f.Name + "=" + second})
	got := fresh.Flag(f.Name).Value.String()
	return err == nil && strings.Contains(got, first) && strings.Contains(got, second)
}

// isSetting reports whether a flag also comes from a variable or a file, which an empty value overrides.
func isSetting(c *cobra.Command, f *pflag.Flag) bool {
	return c.Flag("config") != nil && slices.ContainsFunc(nodeSettings(), func(s *pflag.Flag) bool { return s.Name == f.Name })
}

//troupe:norace
func TestNoFlagDropsOneOfTwoValues(t *testing.T) {
	t.Parallel()
	eachFlag(func(c *cobra.Command, f *pflag.Flag) {
		first, second := twoValues(f)
		if got := objectionTo(c, f, first, first); got != "" {
			t.Errorf("%s --%s twice with one value: got %s, want it accepted", c.CommandPath(), f.Name, got)
		}
		if isSetting(c, f) && f.Name != "super-users" && f.Name != "restore-skip" { // a later flag overrides that of a unit or a wrapper
			return
		}
		if rejected := objectionTo(c, f, first, second) != ""; rejected == keepsBoth(c, f, first, second) {
			t.Errorf("%s --%s with two values: got rejected=%t, want an error exactly if one is dropped", c.CommandPath(), f.Name, rejected)
		}
	})
}

//troupe:norace
func TestEmptyValuesAreRejectedUnlessTheyHaveAMeaning(t *testing.T) {
	t.Parallel()
	all, listed := 0, 0
	eachFlag(func(c *cobra.Command, f *pflag.Flag) {
		all++
		if strings.HasPrefix(f.Value.Type(), "string") && (lookUpFlag(takesEmpty, c, f) || isSetting(c, f)) {
			listed++
			if got := objectionTo(c, f, ""); got != "" {
				t.Errorf("%s --%s '': got %s, want it accepted", c.CommandPath(), f.Name, got)
			}
			return
		}
		lists := [][]string{{""}, {"71", ""}}
		if strings.HasSuffix(f.Value.Type(), "Slice") {
			lists = append(lists, []string{"71,"}, []string{"71,,72"})
		}
		for _, values := range lists {
			if objectionTo(c, f, values...) == "" {
				t.Errorf("%s --%s %q: got no error, want one, or the meaning in takesEmpty", c.CommandPath(), f.Name, values)
			}
		}
	})
	t.Logf("%d flags, of which %d take an empty value", all, listed)
}

//troupe:norace
func TestNumbersAndDurationsRejectOtherValues(t *testing.T) {
	t.Parallel()
	eachFlag(func(c *cobra.Command, f *pflag.Flag) {
		if !strings.HasPrefix(f.Value.Type(), "string") && objectionTo(c, f, "7x") == "" {
			t.Errorf("%s --%s 7x: got no error, want one", c.CommandPath(), f.Name)
		}
		if f.Value.Type() == "duration" && objectionTo(c, f, "-7s") == "" {
			t.Errorf("%s --%s -7s: got no error, want one", c.CommandPath(), f.Name)
		}
	})
}

//troupe:norace
func TestEmptyArgumentsAreRejectedUnlessTheyHaveAMeaning(t *testing.T) {
	t.Parallel()
	meanings := map[string]string{"lookup 1": "an empty key", "sim app 1": "an argument of the application"}
	for name := range commands(manualRoot(), "", map[string]*cobra.Command{}) {
		if name == "help" || name == "registry mode" { // they only give advice
			continue
		}
		for position, args := range map[string][]string{"0": {""}, "1": {"x", ""}} {
			err := parseCommandLine(append(strings.Fields(name), args...))
			if wanted := meanings[name+" "+position] == ""; (err != nil) != wanted {
				t.Errorf("troupe %s %q: got the error %v, want one: %t", name, args, err, wanted)
			}
		}
	}
}

func TestTimeoutOfZeroIsTheDefault(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic list --timeout 0", "orders")
	test.want("", "topic describe orders --timeout 0", "1 partition")
}
