package providers

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
)

// ListKey is the config that lists the providers.
const ListKey = "config.providers"

// ErrUnresolved is wrapped by all errors of a Resolver.
var ErrUnresolved = errors.New("unresolved placeholder")

var (
	// placeholder matches ${PROVIDER:[PATH:]KEY}.
	placeholder = lazyregexp.New(`\$\{([\w.-]+):(?:([^}]*?):)?([^}]*)\}`)
	// shellVariable matches a ${NAME} that is a whole secret, or a whole option of JAAS. Within a password it may be chance.
	shellVariable = lazyregexp.New(`(^|=\s*)["']?\$\{[A-Za-z_][\w.]*\}["']?($|[\s;])`)
	// storePassword matches the configs with the passwords of key stores, also those of one listener.
	storePassword = lazyregexp.New(`ssl\.\w+\.password$`)
)

// Resolver resolves placeholders. The zero value has no providers.
type Resolver struct {
	// Configs has config.providers, and the classes and parameters of the providers.
	Configs   map[string]string
	LookupEnv func(name string) (string, bool)
}

// IsOption reports whether a key is the class or a parameter of a provider. These are no broker configs.
func IsOption(key string) bool { return strings.HasPrefix(key, ListKey+".") }

// HasPlaceholder reports whether a text has a placeholder of any provider.
func HasPlaceholder(text string) bool { return placeholder.MatchString(text) }

// Resolve replaces the placeholders in a text. As in Kafka, those without a value stay. The error is about the first of them.
func (r Resolver) Resolve(text string) (resolved string, first error) {
	resolved = placeholder.ReplaceAllStringFunc(text, func(written string) string {
		parts := placeholder.FindStringSubmatch(written)
		name, path, key := parts[1], parts[2], parts[3]
		if !r.lists(name) { // the text may be a part of a password, so it is not shown
			first = cmp.Or(first, fmt.Errorf("%w: its provider is not in %s: list it there (env, file or directory), or write the "+
				"value itself", ErrUnresolved, ListKey))
			return written
		}
		value, err := r.read(name, path, key)
		if err != nil {
			// The cause is not wrapped: callers excuse their own file if it is missing, which must not extend to a provider's.
			first = cmp.Or(first, fmt.Errorf("%w %q: %v", ErrUnresolved, written, err))
			return written
		}
		return value
	})
	return resolved, first
}

// resolveSecret is Resolve, and also rejects a variable that a shell or a template was meant to expand.
func (r Resolver) resolveSecret(text string) (string, error) {
	if shellVariable.MatchString(text) {
		return text, fmt.Errorf("%w: ${NAME} is not expanded: write ${env:NAME} and set %s=env, or write the value itself",
			ErrUnresolved, ListKey)
	}
	return r.Resolve(text)
}

// ResolvePassword resolves the password of a user that the cluster stores. An error must stop the start.
func (r Resolver) ResolvePassword(text string) (string, error) {
	password, err := r.resolveSecret(text)
	switch {
	case err != nil:
		return "", fmt.Errorf("%w. If an earlier release has stored this text as the password, change it with `troupe user password`", err)
	case password == "":
		return "", fmt.Errorf("%w: its value is empty, want a password", ErrUnresolved)
	}
	return password, nil
}

// ResolveConfig resolves a broker config. An unresolved placeholder is an error in a secret that the node uses, as anybody who knows
// the configuration would know that secret. Elsewhere it is a warning, also in the password of a key store: that admits nobody,
// and is unused with PEM files.
func (r Resolver) ResolveConfig(key, text string) (value string, warning, err error) {
	k, known := configs.Lookup(msg.BrokerResource, key)
	switch {
	case key == ListKey || IsOption(key):
		value = text
	case known && k.Sensitive && !k.HasNoEffect() && !storePassword.MatchString(key):
		value, err = r.resolveSecret(text)
	default:
		value, warning = r.Resolve(text)
	}
	if value != text {
		value = strings.TrimSpace(value)
	}
	return value, warning, err
}

// CheckDataStays returns why a config must stay as it is written: a start that did not resolve it has made a data directory with that
// name, and in the resolved one the node would be empty.
func CheckDataStays(key, text string) error {
	if key != "log.dirs" && key != "log.dir" {
		return nil
	}
	for _, dir := range input.Split(text, ",") {
		if _, err := os.Stat(dir); err == nil && HasPlaceholder(dir) {
			return fmt.Errorf("the directory %q exists under this name, and stays in use: move it to have its placeholder resolved", dir)
		}
	}
	return nil
}
