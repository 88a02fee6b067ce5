package dropin

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe/troupe/cmd/node/declared"
	"github.com/troupe/troupe/cmd/troupe/providers"
)

// resolvePlaceholders comes before all steps that read a value, so that their checks see what the node will use.
func (t *translation) resolvePlaceholders() error {
	t.resolver = providers.Resolver{Configs: maps.Clone(t.properties), LookupEnv: func(name string) (string, bool) {
		value, set := t.Env[name]
		return value, set
	}}
	maps.Copy(t.resolver.Configs, t.Overrides)
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		if key == "client.passwords" || key == "inter.broker.password" {
			continue // resolveUser gets each password, so that its value may have the list's separators
		}
		if err := providers.CheckDataStays(key, t.properties[key]); err != nil {
			t.warn("%s: %v", t.name(key), err)
			continue
		}
		value, warning, err := t.resolver.ResolveConfig(key, t.take(key))
		switch {
		case err != nil || warning != nil && t.resolver.Configs[providers.ListKey] != "":
			errs = append(errs, fmt.Errorf("%s: %w", t.name(key), errors.Join(err, warning)))
		case warning != nil:
			t.warn("%s: %v", t.name(key), warning)
		}
		t.setDefault(key, value)
	}
	return errors.Join(errs...)
}

// resolveUser returns a user with the password that a source has for it.
func (t *translation) resolveUser(source, name, written string) (declared.User, error) {
	password, err := t.resolver.ResolvePassword(written)
	if err != nil {
		return declared.User{}, fmt.Errorf("%s, user %q: %w", source, name, err)
	}
	return declared.User{Name: name, Password: password, Written: written}, nil
}
