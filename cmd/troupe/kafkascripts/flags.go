package kafkascripts

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
)

const commonFlags = " bootstrap-server= command-config= help version"

// optionalValues are the flags whose value may be left out.
var optionalValues = []string{"compression-codec", "state", "type"}

// arguments are those of a script.
type arguments struct {
	// values has each flag under its first name. renamed has the other names that were used, each with the first one.
	values  map[string][]string
	renamed [][2]string
	// words are the arguments that are no flags.
	words []string
	// invalid is the first error of number.
	invalid error
}

// parseArguments parses flags as Kafka's scripts do: with one or two dashes, and with any unambiguous abbreviation.
func parseArguments(flags string, args []string) (arguments, error) {
	a := arguments{values: map[string][]string{}}
	for i := 0; i < len(args); i++ {
		if !strings.HasPrefix(args[i], "-") {
			a.words = append(a.words, args[i])
			continue
		}
		typed, value, hasValue := strings.Cut(strings.TrimLeft(args[i], "-"), "=")
		name, takesValue := findFlag(flags, typed)
		switch {
		case typed == "zookeeper":
			return a, errors.New("zookeeper is not a recognized option: Troupe does not use ZooKeeper, so give --bootstrap-server")
		case typed == "bootstrap-controller":
			return a, errors.New("bootstrap-controller is not a recognized option: Troupe's brokers have the metadata, so give " +
				"--bootstrap-server")
		case name == "":
			return a, fmt.Errorf("%s is not a recognized option in Troupe", typed)
		case !takesValue && hasValue:
			return a, fmt.Errorf("option %s takes no argument", typed)
		case !takesValue || hasValue:
		case slices.Contains(optionalValues, name) && (i+1 == len(args) || strings.HasPrefix(args[i+1], "-")):
		case i+1 < len(args) && !strings.HasPrefix(args[i+1], "--"):
			i++
			value = args[i]
		default:
			return a, fmt.Errorf("option %s requires an argument", typed)
		}
		a.values[name] = append(a.values[name], value)
		if pair := [2]string{typed, name}; !strings.HasPrefix(name, typed) && !slices.Contains(a.renamed, pair) {
			a.renamed = append(a.renamed, pair)
		}
	}
	return a, nil
}

// findFlag returns the first name of a flag, or "".
func findFlag(flags, typed string) (name string, takesValue bool) {
	begun := map[string]bool{}
	for flag := range strings.FieldsSeq(flags + commonFlags) {
		flag, takesValue := strings.CutSuffix(flag, "=")
		names := strings.Split(flag, "|")
		if slices.Contains(names, typed) {
			return names[0], takesValue
		}
		if strings.HasPrefix(names[0], typed) {
			name, begun[names[0]] = names[0], takesValue
		}
	}
	if len(begun) != 1 || typed == "timeout" { // in Kafka it is a flag of its own
		return "", false
	}
	return name, begun[name]
}

func listFlags(flags string) string {
	return strings.NewReplacer(" ", "\n  --", "|", ", --", "=", " VALUE").Replace(" " + strings.TrimSpace(flags+commonFlags))
}

func (a *arguments) has(name string) bool { return a.values[name] != nil }

// text returns the value of a flag that can be given once, or "".
func (a *arguments) text(name string) string {
	if len(a.values[name]) > 1 {
		a.invalid = cmp.Or(a.invalid, failf("Found multiple arguments for option %s, but you asked for only one", name))
	}
	return cmp.Or(a.values[name]...)
}

func (a *arguments) number(name string, bits int, absent int64) int64 {
	if !a.has(name) {
		return absent
	}
	n, err := strconv.ParseInt(a.text(name), 10, bits)
	if err != nil {
		a.invalid = cmp.Or(a.invalid, failf("Cannot parse argument '%s' of option %s", a.text(name), name))
	}
	return n
}

func (a *arguments) require(name string) error {
	if a.text(name) == "" {
		return failf("Missing required argument \"[%s]\"", name)
	}
	return nil
}

// oneOf returns the only one of some flags that is given.
func (a *arguments) oneOf(names ...string) (string, error) {
	given := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !a.has(name) })
	if len(given) != 1 {
		return "", failf("Command must include exactly one of: --%s", strings.Join(names, ", --"))
	}
	return given[0], nil
}

// onlyWith returns an error if one of some flags is given without the action that it belongs to.
func (a *arguments) onlyWith(action string, names ...string) error {
	if i := slices.IndexFunc(names, a.has); i >= 0 && !a.has(action) {
		return failf("Option \"[%s]\" can only be used with option \"[%s]\"", names[i], action)
	}
	return nil
}

// notWith returns an error if a flag is given with one of some others.
func (a *arguments) notWith(name string, others ...string) error {
	if i := slices.IndexFunc(others, a.has); i >= 0 && a.has(name) {
		return failf("Option \"[%s]\" can't be used with option \"[%s]\"", name, others[i])
	}
	return nil
}

// subcommand returns the only argument that is no flag, which must be one of some names.
func (a *arguments) subcommand(names ...string) (string, error) {
	if len(a.words) != 1 || !slices.Contains(names, a.words[0]) {
		return "", fmt.Errorf("%q is not a recognized command in Troupe: want %s; see `troupe cluster --help`", strings.Join(a.words, " "),
			strings.Join(names, ", "))
	}
	return a.words[0], nil
}

// readProperties returns those of the file that one flag names, overridden by the values KEY=VALUE of another.
func (a *arguments) readProperties(file, pairs string) (map[string]string, error) {
	all := map[string]string{}
	if a.has(file) {
		text, err := input.ReadAnyTextFile(a.text(file))
		if err != nil {
			return nil, err
		}
		if all, err = input.ParseProperties(text); err != nil {
			return nil, fmt.Errorf("%s: %w", a.text(file), err)
		}
	}
	for _, pair := range a.values[pairs] {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("invalid --%s: want KEY=VALUE", pairs)
		}
		all[strings.TrimSpace(key)] = value
	}
	return all, nil
}

// format has the properties of a reader or formatter.
type format map[string]string

func (f format) isOn(key string) bool { return strings.EqualFold(strings.TrimSpace(f[key]), "true") }

// readFormat returns the properties of the reader or the formatter. Only those with a default exist.
func (a *arguments) readFormat(of string, defaults format) (format, error) {
	given, err := a.readProperties(of+"-config", of+"-property")
	all := maps.Clone(defaults)
	for key, value := range given {
		if _, ok := defaults[key]; !ok && value != stringDeserializer {
			return nil, fmt.Errorf("%s is not a recognized %s property in Troupe: want one of %s", key, of,
				strings.Join(slices.Sorted(maps.Keys(defaults)), ", "))
		}
		all[key] = value
	}
	return all, err
}

// harmlessProperties change neither what is stored nor what is printed: they tune batches, or Kafka's scripts override them.
var harmlessProperties = []string{
	"linger.ms", "batch.size", "buffer.memory", "fetch.min.bytes", "fetch.max.bytes", "fetch.max.wait.ms", "max.partition.fetch.bytes",
	"max.poll.records", "key.serializer", "value.serializer", "key.deserializer", "value.deserializer",
}

// The properties that all scripts read, besides those for TLS and SASL, and those of the consumer and the producer.
var (
	commonProperties   = []string{"bootstrap.servers", "client.id", "default.api.timeout.ms", "security.protocol"}
	consumerProperties = []string{"group.id", "auto.offset.reset", "isolation.level", "enable.auto.commit", "allow.auto.create.topics"}
	producerProperties = []string{"acks", "compression.type", "max.request.size", "enable.idempotence"}
)

func isKnownProperty(key string, known []string) bool {
	return slices.Contains(known, key) || slices.Contains(harmlessProperties, key) || strings.HasPrefix(key, "sasl.") ||
		strings.HasPrefix(key, "ssl.")
}

// readClientProperties reads --command-config and --command-property. It warns of a file from which no script would take anything.
func (c *call) readClientProperties() (map[string]string, error) {
	all, err := c.readProperties("command-config", "")
	if err != nil {
		return nil, err
	}
	known := slices.Concat(commonProperties, consumerProperties, producerProperties)
	isSetting := func(key string) bool { return all[key] != "" && isKnownProperty(key, known) }
	if c.has("command-config") && !slices.ContainsFunc(slices.Collect(maps.Keys(all)), isSetting) {
		fmt.Fprintf(c.Err, "WARN %s: %s\n", c.text("command-config"), input.NoClientProperty)
	}
	overrides, err := c.readProperties("", "command-property")
	maps.Copy(all, overrides)
	return all, err
}

// checkClientProperties rejects the client properties on the command line that would have no effect. A file may be an application's.
func (a *arguments) checkClientProperties(known ...string) error {
	known = slices.Concat(known, commonProperties)
	for _, pair := range a.values["command-property"] {
		key, _, _ := strings.Cut(pair, "=")
		if !isKnownProperty(key, known) {
			return fmt.Errorf("%s is not a recognized client property in Troupe: want sasl.*, ssl.*, %s", key, strings.Join(known, ", "))
		}
	}
	return nil
}

// isDisabled reports whether a client property is false, in any spelling that Kafka accepts.
func (c *call) isDisabled(key string) bool {
	return strings.EqualFold(strings.TrimSpace(c.properties[key]), "false")
}

// warnOfIgnored names the properties of a file with which Kafka's script would leave another state behind.
func (c *call) warnOfIgnored(keys ...string) {
	for _, key := range keys {
		if c.properties[key] != "" && !c.isDisabled(key) {
			fmt.Fprintf(c.Err, "WARN %s has no effect in Troupe's script\n", key)
		}
	}
}

// printDeprecations prints Kafka's warnings of the flags for properties that have new names.
func (c *call) printDeprecations(prefix string) {
	for _, names := range c.renamed {
		if strings.HasSuffix(names[0], "property") || strings.HasSuffix(names[0], ".config") {
			c.printf("%s --%s is deprecated and will be removed in a future version. Use --%s instead.\n", prefix, names[0], names[1])
		}
	}
}
