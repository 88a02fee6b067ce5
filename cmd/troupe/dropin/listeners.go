package dropin

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/auth"
)

const protocolMap = "listener.security.protocol.map"

// listener is one of Kafka's. Its name is in upper case, and its addresses are HOST:PORT.
type listener struct {
	name, bind, advertised string
	protocol               auth.Protocol
}

// prefix returns that of the listener's configs.
func (l listener) prefix() string { return "listener.name." + strings.ToLower(l.name) + "." }

func (l listener) secured() bool { return l.protocol.TLS() || l.protocol.SASL() }

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func (t *translation) takeListeners() error {
	all, err := t.takeAddresses()
	if err != nil {
		return err
	}
	controllers := input.Split(strings.ToUpper(t.take("controller.listener.names")), ",")
	if len(controllers) == 0 {
		controllers = []string{"CONTROLLER"}
	}
	t.controller = listener{name: controllers[0], protocol: cmp.Or(t.protocolOf(controllers[0]), auth.Plaintext)}
	var protocols []string
	for _, l := range all {
		l.protocol = t.protocolOf(l.name)
		switch {
		case l.name == t.controller.name:
			t.controller.bind, t.controller.advertised = l.bind, l.advertised
		case slices.Contains(controllers, l.name):
		case l.protocol == "":
			return fmt.Errorf("listener %s has no security protocol: add it to %s", l.name, t.name(protocolMap))
		default:
			t.clients, protocols = append(t.clients, l), append(protocols, l.name+":"+string(l.protocol))
			t.Settings["kafka"] = append(t.Settings["kafka"], l.name+"="+l.bind)
			t.Settings["kafka-advertise"] = append(t.Settings["kafka-advertise"], l.name+"="+l.advertised)
		}
	}
	if p := t.controller.protocol; auth.DefaultProtocol(string(p)) != p {
		return fmt.Errorf("invalid %s: got %s, want PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", t.name(protocolMap), p)
	}
	t.properties[protocolMap] = strings.Join(protocols, ",")
	between := strings.ToUpper(cmp.Or(t.take("inter.broker.listener.name"), t.take("security.inter.broker.protocol"), "PLAINTEXT"))
	if len(t.clients) > 0 {
		t.replication = t.clients[max(0, slices.IndexFunc(t.clients, func(l listener) bool { return l.name == between }))]
	} else if !t.hasOnlyRole("controller") {
		return fmt.Errorf("%s has no listener for clients: add one, such as PLAINTEXT://:9092", t.name("listeners"))
	}
	t.respellListenerConfigs(append(all, t.controller))
	t.yieldPorts(all)
	return nil
}

// takeAddresses returns all listeners. By default there is one on all interfaces for each advertised address.
func (t *translation) takeAddresses() ([]listener, error) {
	if t.properties["listeners"] == "" && t.properties["advertised.listeners"] == "" {
		host := t.take("advertised.host.name")
		if host == "" && !t.bitnami {
			host = "localhost"
		}
		t.properties["listeners"] = "PLAINTEXT://:9092"
		t.properties["advertised.listeners"] = "PLAINTEXT://" + net.JoinHostPort(host, cmp.Or(t.take("advertised.port"), "9092"))
	}
	all, err := t.takeListenerList("listeners")
	if err != nil {
		return nil, err
	}
	advertised, err := t.takeListenerList("advertised.listeners")
	derived := all == nil
	for _, a := range advertised {
		switch i := slices.IndexFunc(all, func(l listener) bool { return l.name == a.name }); {
		case i >= 0:
			all[i].advertised = a.advertised
		case derived:
			a.bind = ":" + portOf(a.advertised)
			if t.bitnami && a.name == "PLAINTEXT" {
				a.bind = ":9092"
			}
			all = append(all, a)
		default:
			return nil, fmt.Errorf("%s has the listener %s: add it to %s", t.name("advertised.listeners"), a.name, t.name("listeners"))
		}
	}
	return all, err
}

func (t *translation) takeListenerList(key string) (all []listener, _ error) {
	for _, text := range input.Split(t.take(key), ",") {
		name, address, _ := strings.Cut(text, "://")
		if portOf(address) == "" {
			return nil, fmt.Errorf("invalid %s: got %q, want NAME://HOST:PORT", t.name(key), text)
		}
		all = append(all, listener{name: strings.ToUpper(name), bind: address, advertised: address})
	}
	return all, nil
}

// protocolOf returns the protocol that a listener is mapped to or named after, or "".
func (t *translation) protocolOf(name string) auth.Protocol {
	for _, pair := range input.Split(strings.ToUpper(t.properties[protocolMap]), ",") {
		if mapped, protocol, _ := strings.Cut(pair, ":"); strings.TrimSpace(mapped) == name {
			return auth.Protocol(strings.TrimSpace(protocol))
		}
	}
	if p := auth.DefaultProtocol(name); string(p) == name {
		return p
	}
	return ""
}

// respellListenerConfigs restores the underscores and dashes in names of listeners and mechanisms, which most variables have lost.
func (t *translation) respellListenerConfigs(all []listener) {
	dots := strings.NewReplacer("_", ".", "-", ".")
	// SASL_SSL_SSL_CLIENT_AUTH is for the listener SASL_SSL, and SASL_SSL_CLIENT_AUTH for SASL: only one reading is a config.
	for _, key := range slices.Sorted(maps.Keys(t.properties)) {
		for _, l := range all {
			rest, ok := strings.CutPrefix(dots.Replace(strings.ToLower(key)), dots.Replace(l.prefix()))
			respelt := l.prefix() + strings.Replace(rest, "scram.sha.", "scram-sha-", 1)
			if ok && isListenerConfig(respelt, rest) {
				t.put(respelt, t.take(key), t.origins[key])
				break
			}
		}
	}
}

// isListenerConfig reports whether key is a config whose rest, after the listener's name, does not begin with a part of another name.
func isListenerConfig(key, rest string) bool {
	mechanism, _, _ := strings.Cut(rest, ".")
	return lookUp(key) != nil && (lookUp(rest) != nil || slices.Contains([]string{"plain", "scram", "oauthbearer", "gssapi"}, mechanism))
}

// yieldPorts closes the listeners that nobody has requested if Kafka's listeners have their ports.
func (t *translation) yieldPorts(all []listener) {
	for flag, port := range map[string]string{"http": "8080", "nats": "4222"} {
		if slices.ContainsFunc(all, func(l listener) bool { return portOf(l.bind) == port }) {
			t.set(flag, "off")
		}
	}
}
