package dropin

import (
	"cmp"
	"slices"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/auth"
)

// restrictAnonymous removes the anonymous super user if no Kafka client can be anonymous. Kafka needs it for a controller listener
// without authentication, but here it would give all permissions to HTTP clients without credentials.
func (t *translation) restrictAnonymous() error {
	const key, anonymous = "super.users", "User:ANONYMOUS"
	users := input.Split(t.properties[key], ";")
	open := slices.DeleteFunc(slices.Clone(t.clients), t.authenticates)
	switch {
	case !slices.Contains(users, anonymous) || len(open) == len(t.clients):
	case len(open) == 0:
		t.properties[key] = strings.Join(slices.DeleteFunc(users, func(user string) bool { return user == anonymous }), ";")
		t.warn("%s: %s is left out, since all clients authenticate and nodes don't need it", t.name(key), anonymous)
	case cmp.Or(t.Env["TROUPE_HTTP"], "off") != "off":
		t.warn("%s has %s, so HTTP clients without credentials have all permissions: keep TROUPE_HTTP as private as the listener %s",
			t.name(key), anonymous, open[0].name)
	}
	return nil
}

func (t *translation) authenticates(l listener) bool {
	certificates := auth.ListenerConfig(t.properties, l.name, "", "ssl.client.auth")
	return l.protocol.SASL() || l.protocol.TLS() && strings.EqualFold(certificates, "required")
}
