package dropin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/providers"
	"github.com/troupe/troupe/gateway/auth"
)

var (
	aboutSecurity = lazyregexp.New(`(^|[._-])(acls?|m?tls|super|users?)($|[._-])|ssl|sasl|jaas|auth|secur|kerberos|ldap|rbac|` +
		`password|keystore|truststore|principal|encrypt|fips`)
	// protectsNothing matches keys that look like security, but don't restrict the clients of a Kafka broker either: those for its
	// connections to other services, for clients in its container, for encrypted keys, and Bitnami's where no listener needs them.
	protectsNothing = lazyregexp.New(`^(zookeeper|jmx|rest|confluent\.(telemetry|metrics|license|support|balancer))\.|` +
		`^(security\.protocol|(client\.)?sasl\.mechanisms?|ssl\.\w+\.credentials|certificate\.password|tls\.type|` +
		`(client|controller|inter\.broker)\.(user|password)s?)(\.file)?$`)
	securedListener = lazyregexp.New(`(SSL|SASL_PLAINTEXT)://`)

	// ofClients matches the keys with which an application connects. No config of a broker has them.
	ofClients = lazyregexp.New(`^(producer|consumer)\.|^(bootstrap\.servers?|brokers?|url)$`)
	// ofResource matches the keys for an application's topics, groups and ids. They may be about anything, also users or passwords.
	ofResource = lazyregexp.New(`(^|[._-])(topics?|queues?|dlq|consumer\.groups?|(group|client|application)\.id)($|[._-])`)
	// securityTerm matches the words that make even such a key a security setting.
	securityTerm = lazyregexp.New(`(^|[._-])(acls?|m?tls|ssl|sasl|jaas|oauth\w*|authori[sz]er|super|principals?|kerberos|ldap|rbac|` +
		`fips|(key|trust)store|listeners?|confluent|class|enabled?|allow(ed)?|deny|denied)($|[._-])`)
	resourceNames = lazyregexp.New(`^[\w.-]+(\s*,\s*[\w.-]+)*$`)
	switchValue   = lazyregexp.New(`(?i)^(true|false|yes|no|on|off|none|required?|requested|enabled?|disabled?)$`)
)

func lookUp(key string) *configs.Key {
	k, _ := configs.Lookup(msg.BrokerResource, key)
	return k
}

// takeConfigs makes the remaining properties broker configs.
func (t *translation) takeConfigs() error {
	var errs []error
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		if err := t.takeConfig(key, t.properties[key]); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", t.name(key), err))
		}
	}
	return errors.Join(errs...)
}

func (t *translation) takeConfig(key, value string) error {
	k := lookUp(key)
	ofListener := strings.HasPrefix(key, "listener.name.")
	unenforced := auth.FindUnenforced(map[string]string{key: value})
	switch {
	case providers.IsOption(key): // TROUPE_SET and TROUPE_USERS may need it
		t.Settings["set"] = append(t.Settings["set"], key+"="+value)
		return nil
	case k == nil:
		t.Ignored = append(t.Ignored, t.name(key))
		return checkUnknown(key, value)
	case key == jaasKey, ofListener && !slices.ContainsFunc(t.clients, func(l listener) bool { return strings.HasPrefix(key, l.prefix()) }):
		t.Ignored = append(t.Ignored, t.name(key)) // as in Kafka, their users can't authenticate as clients
		return nil
	case len(unenforced) > 0 && unenforced[0].Weakens:
		return fmt.Errorf("%s: %s", unenforced[0].Cause, unenforced[0].Remedy)
	case k.Type == configs.Boolean || strings.HasSuffix(key, "ssl.client.auth"):
		value = strings.ToLower(value)
	}
	if k.HasNoEffect() {
		t.Ignored = append(t.Ignored, t.name(key))
		if k.Parse(value) != nil { // it may be valid in another version of Kafka
			return nil
		}
	}
	if value == "" {
		return nil
	}
	t.Settings["set"] = append(t.Settings["set"], key+"="+value)
	return k.Parse(value)
}

// checkUnknown returns an error if it is not safe to ignore a property that is no config.
func checkUnknown(key, value string) error {
	if near := input.Nearest(key, []string{votersKey, zooKeeperKey, "controller.quorum.bootstrap.servers"}, 3); near != "" && near != key {
		return fmt.Errorf("there is no such config, and without it the node would form a cluster of its own; did you mean %s?", near)
	}
	if (aboutSecurity.MatchString(key) || securedListener.MatchString(value)) && !protectsNothing.MatchString(key) &&
		!isOfApplication(key, value) {
		return errors.New("it concerns security, and would have no effect: correct its name, or remove it; `troupe config --all` lists " +
			"the configs")
	}
	return nil
}

// isOfApplication reports whether a property is meant for an application, whose variables a broker gets from a shared env_file or a CI job.
func isOfApplication(key, value string) bool {
	return ofClients.MatchString(key) ||
		ofResource.MatchString(key) && !securityTerm.MatchString(key) && resourceNames.MatchString(value) && !switchValue.MatchString(value)
}
