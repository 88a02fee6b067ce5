package serve

import (
	"errors"
	"fmt"
	"maps"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// overridingConfigs returns the Kafka configs of the environment and the flags. They may list the providers for a file's placeholders.
func overridingConfigs(flags map[string]string, lookup func(string) (string, bool)) map[string]string {
	s := settings{kafkaConfig: map[string]string{}, origins: map[string]cli.Origin{}}
	_ = s.takeKafkaConfig(flags, nil, lookup) // merge returns the same error
	return s.kafkaConfig
}

// resolvePlaceholders resolves the Kafka configs in force, and removes the options of the providers from them.
func (s *settings) resolvePlaceholders(lookup func(string) (string, bool)) error {
	s.resolver = providers.Resolver{Configs: maps.Clone(s.kafkaConfig), LookupEnv: lookup}
	maps.DeleteFunc(s.kafkaConfig, func(key, _ string) bool { return providers.IsOption(key) })
	var errs []error
	for _, key := range cli.SortedKeys(s.kafkaConfig) {
		from := s.origins["set."+key]
		if s.container != nil && from == fromFile(s.file) {
			continue // its translation has resolved it
		}
		value, warning, err := s.resolver.ResolveConfig(key, s.kafkaConfig[key])
		if err != nil {
			errs = append(errs, cli.Misusef("config %s from %s: %w", key, from, err))
		}
		if warning != nil {
			s.unresolved = append(s.unresolved, fmt.Errorf("config %s from %s: %w", key, from, warning))
		}
		s.kafkaConfig[key] = value
	}
	return errors.Join(errs...)
}

// notePlaceholdersOfSettings warns of placeholders outside of Kafka's configs. Settings have variables of their own instead.
func (s *settings) notePlaceholdersOfSettings(f *pflag.FlagSet) {
	for _, name := range settingNames(f) {
		if name != "set" && providers.HasPlaceholder(settingText(f.Lookup(name).Value)) {
			s.unresolved = append(s.unresolved, fmt.Errorf("%s from %s: its placeholder is used as text: write the value itself, or "+
				"put it in %s", name, s.origins[name], cli.Variable(name)))
		}
	}
}

// withUnresolved adds the unresolved placeholders to an error, as they are the likely cause of an invalid value.
func (s *settings) withUnresolved(err error) error {
	if err == nil {
		return nil
	}
	return errors.Join(err, errors.Join(s.unresolved...))
}
