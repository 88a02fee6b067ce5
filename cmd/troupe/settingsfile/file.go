package settingsfile

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// File is the content of the file of --config.
type File struct {
	// Values has the texts for each setting. Those of set are KEY=VALUE.
	Values map[string][]string
	// Notes explain how a file of Kafka was read.
	Notes []string
	// Unresolved is about the placeholders that remain in settings other than set.
	Unresolved []error
	// NeedsSeeds means that it describes one of several Kafka nodes or, with ZooKeeper, may do so.
	NeedsSeeds bool
}

// Read reads a YAML file, or Kafka's server.properties. names are those of all settings. The configs of overrides take precedence over
// the file's in defining config providers. The placeholders of set are left to the caller, as other sources may override their configs.
func Read(path string, names []string, overrides providers.Resolver) (file File, err error) {
	text, err := input.ReadAnyTextFile(path)
	if err != nil {
		return file, fmt.Errorf("reading the settings: %w", err)
	}
	if !startsWithProperty.MatchString(text) {
		file.Values, err = parseYAMLSettings(path, text, names)
	} else if file, err = parseServerProperties(text, overrides); err != nil {
		err = fmt.Errorf("reading the settings from %s: %w", path, err)
	}
	return file, err
}

// parseYAMLSettings parses a map whose keys are names of settings. A list gives a setting several values. set is
// a map of Kafka configs.
func parseYAMLSettings(path, text string, names []string) (map[string][]string, error) {
	file, err := parseYAML(text)
	if err != nil {
		// The error's own text quotes the lines around it, which can have passwords.
		return nil, fmt.Errorf("reading the settings from %s: %s", path, yaml.FormatError(err, false, false))
	}
	names = slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == "config" })
	all := map[string][]string{}
	for _, name := range slices.Sorted(maps.Keys(file)) {
		if _, ofKafka := configs.Lookup(msg.BrokerResource, name); ofKafka && !slices.Contains(names, name) {
			return nil, fmt.Errorf(`%s: %s is a Kafka config: put it below "set:", or write all lines as KEY=VALUE`, path, name)
		}
		if !slices.Contains(names, name) {
			return nil, fmt.Errorf("%s: there is no setting %q; allowed are %s", path, name, strings.Join(names, ", "))
		}
		values, err := settingValues(name, file[name])
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all[name] = values
	}
	return all, nil
}

// parseYAML parses a map and keeps all scalars as the texts that were typed. YAML would read 010 as eight, and 1.10
// as the number 1.1. Only ~ and null keep their meaning, which is no value.
func parseYAML(text string) (map[string]any, error) {
	tokens := lexer.Tokenize(text)
	for _, t := range tokens {
		switch t.Type {
		case token.IntegerType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType, token.FloatType,
			token.InfinityType, token.NanType, token.BoolType:
			t.Type = token.StringType
		}
		// The lexer returns U+FFFD for bytes that are not UTF-8. They are accepted in comments.
		if t.Type != token.CommentType && strings.ContainsRune(t.Value, utf8.RuneError) {
			if err := input.CheckLines(text, t.Position.Line); err != nil {
				return nil, err
			}
		}
	}
	file, err := parser.Parse(tokens, 0)
	if err != nil {
		return nil, err
	}
	var settings map[string]any
	for _, document := range file.Docs {
		if document.Body != nil && document.Body.Type() != ast.NullType {
			return settings, yaml.NodeToValue(document.Body, &settings)
		}
	}
	return nil, nil
}

// settingValues converts a YAML value into the texts that the flag would have been given.
func settingValues(name string, v any) ([]string, error) {
	switch v := v.(type) {
	case nil:
		return nil, nil
	case map[string]any:
		if name != "set" {
			return nil, fmt.Errorf("%s: want a value or a list, not a map", name)
		}
		var all []string
		for _, key := range slices.Sorted(maps.Keys(v)) {
			value, err := scalar(key, v[key])
			if err != nil {
				return nil, err
			}
			all = append(all, key+"="+value)
		}
		return all, nil
	case []any:
		var all []string
		for _, item := range v {
			value, err := scalar(name, item)
			if err != nil {
				return nil, err
			}
			all = append(all, value)
		}
		return all, nil
	}
	value, err := scalar(name, v)
	return []string{value}, err
}

// helmNumber matches a number of a million or more as Helm's templates print it: 604800000 becomes 6.048e+08.
var helmNumber = lazyregexp.New(`^[1-9](\.\d+)?e\+(0[6-9]|1\d)$`)

// scalar returns a YAML value as text. The items of a list are separated by commas, as Kafka writes them.
func scalar(name string, v any) (string, error) {
	switch v := v.(type) {
	case nil:
		return "", nil
	case string:
		if n, err := strconv.ParseFloat(v, 64); err == nil && helmNumber.MatchString(v) {
			return strconv.FormatFloat(n, 'f', -1, 64), nil
		}
		return v, nil
	case []any:
		items := make([]string, len(v))
		for i, item := range v {
			var err error
			if items[i], err = scalar(name, item); err != nil {
				return "", err
			}
		}
		return strings.Join(items, ","), nil
	}
	return "", fmt.Errorf("%s: want a text, a number, true or false, or a list of them", name)
}
