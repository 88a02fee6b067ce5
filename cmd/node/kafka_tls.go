package node

import (
	"crypto/tls"
	"fmt"
	"strings"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// protocolOf returns the security protocol of a listener: its own, that of listener.security.protocol.map, or the default
// for its name. With certificates for all listeners (Options.TLS), the default is one with TLS.
func (o *Options) protocolOf(l Listener) auth.Protocol {
	if l.Protocol != "" {
		return l.Protocol
	}
	if protocol, ok := o.mappedProtocol(l.Name); ok {
		return protocol
	}
	protocol := auth.DefaultProtocol(strings.ToUpper(l.Name)) // as in Kafka, sasl_ssl is SASL_SSL
	if o.TLS == nil {
		return protocol
	}
	return protocol.WithTLS()
}

const protocolMap = "listener.security.protocol.map"

// mappedProtocol returns the protocol that listener.security.protocol.map has for a listener.
func (o *Options) mappedProtocol(listener string) (auth.Protocol, bool) {
	for pair := range strings.SplitSeq(o.Static[protocolMap], ",") {
		if name, protocol, _ := strings.Cut(strings.TrimSpace(pair), ":"); strings.EqualFold(name, listener) {
			return auth.Protocol(protocol), true // CheckStatic has validated it
		}
	}
	return "", false
}

// checkProtocol refuses a listener that the configured protocols leave out, unless it is named after one: it would be open to
// everybody if its name is misspelt.
func (o *Options) checkProtocol(l Listener) error {
	_, mapped := o.mappedProtocol(l.Name)
	named := string(auth.DefaultProtocol(l.Name)) == l.Name
	if o.Static[protocolMap] == "" || mapped || named || l.Protocol != "" {
		return nil
	}
	return fmt.Errorf("listener %s has no protocol: add %s:PLAINTEXT, or another protocol, to the config %s", l.Name, l.Name, protocolMap)
}

// secureListener returns how clients of a listener are served, and sets its certificates: those of the listener's ssl configs,
// or those for all listeners.
func (n *Node) secureListener(l *kafkaListener) (conn.Listener, error) {
	secured := conn.Listener{Name: l.name, Login: l.protocol.SASL()}
	if !l.protocol.TLS() {
		return secured, nil
	}
	wanted := auth.ClientCertificates(n.o.Static, l.name, l.protocol)
	store, err := n.certificates.ForListener(l.name, wanted)
	if err != nil {
		return secured, fmt.Errorf("setting up TLS for the Kafka listener %s: %w", l.name, err)
	}
	l.certificates, secured.TLS = store, store.Server(wanted)
	if err := auth.LimitTLSVersions(secured.TLS, n.o.Static, l.name); err != nil {
		return secured, fmt.Errorf("setting up TLS for the Kafka listener %s: %w", l.name, err)
	}
	if wanted != tls.NoClientCert {
		secured.Trusts = store.Trusts
		secured.Certificate = func(chains certificates.Chains) (auth.Session, error) {
			return n.authority.LoginWithCertificate(chains, store)
		}
	}
	return secured, nil
}
