package node

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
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
	protocol := auth.DefaultProtocol(l.Name)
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

// secureListener returns how clients of a listener are served. Its certificates are those of the listener's ssl configs,
// or those for all listeners.
func (n *Node) secureListener(l kafkaListener) (conn.Listener, error) {
	secured := conn.Listener{Name: l.name, Login: l.protocol.SASL()}
	if !l.protocol.TLS() {
		return secured, nil
	}
	store, err := n.listenerCertificates(l.name)
	if err != nil {
		return secured, fmt.Errorf("setting up TLS for the Kafka listener %s: %w", l.name, err)
	}
	wanted := clientCertificates(n.o.Static, l)
	secured.TLS = store.Server(wanted)
	if err := limitVersions(secured.TLS, n.o.Static, l.name); err != nil {
		return secured, fmt.Errorf("setting up TLS for the Kafka listener %s: %w", l.name, err)
	}
	if wanted != tls.NoClientCert {
		secured.Certificate = func(chain []*x509.Certificate) (auth.Session, error) { return n.authority.LoginWithCertificate(chain) }
	}
	return secured, nil
}

// listenerCertificates opens the certificates of a listener. Those of its own are closed when the node stops.
func (n *Node) listenerCertificates(listener string) (*certificates.Store, error) {
	config := func(key string) string { return auth.ListenerConfig(n.o.Static, listener, "", key) }
	files := certificates.Files{Certificate: config("ssl.keystore.location"), Authorities: config("ssl.truststore.location")}
	if chain, key := config("ssl.keystore.certificate.chain"), config("ssl.keystore.key"); chain != "" || key != "" {
		if files.Certificate != "" || files.Authorities != "" {
			return nil, fmt.Errorf("ssl.keystore.certificate.chain and ssl.keystore.key are for certificates without files: remove " +
				"ssl.keystore.location and ssl.truststore.location, or these")
		}
		files = certificates.Files{Certificate: "ssl.keystore.certificate.chain", Key: "ssl.keystore.key"}
		trusted := config("ssl.truststore.certificates")
		if trusted != "" {
			files.Authorities = "ssl.truststore.certificates"
		}
		files = files.WithTexts(chain, key, trusted)
	}
	switch {
	case files.Certificate == "" && n.o.TLS == nil:
		return nil, fmt.Errorf("it has no certificate: give one for all listeners with --tls, or a PEM file with ssl.keystore.location")
	case files.Certificate == "" && files.Authorities != "":
		return nil, fmt.Errorf("ssl.truststore.location needs ssl.keystore.location")
	case files.Certificate == "":
		return n.o.TLS, nil
	}
	store, err := certificates.Open(files, n.o.Clock, n.log)
	if err == nil {
		n.listeners.certificates = append(n.listeners.certificates, store)
	}
	return store, err
}

// clientCertificates returns whether clients of a listener send certificates. As in Kafka, the config for all listeners
// does not apply to those with SASL.
func clientCertificates(static map[string]string, l kafkaListener) tls.ClientAuthType {
	const key = "ssl.client.auth"
	if l.protocol.SASL() && !auth.IsSetForListener(static, l.name, key) {
		return tls.NoClientCert
	}
	switch auth.ListenerConfig(static, l.name, "", key) {
	case "required":
		return tls.RequireAndVerifyClientCert
	case "requested":
		return tls.VerifyClientCertIfGiven
	}
	return tls.NoClientCert
}

// limitVersions restricts a configuration to the listener's ssl.enabled.protocols and ssl.cipher.suites.
func limitVersions(c *tls.Config, static map[string]string, listener string) error {
	var versions []uint16
	for name := range strings.SplitSeq(auth.ListenerConfig(static, listener, "", "ssl.enabled.protocols"), ",") {
		switch strings.TrimSpace(name) {
		case "TLSv1.2":
			versions = append(versions, tls.VersionTLS12)
		case "TLSv1.3":
			versions = append(versions, tls.VersionTLS13)
		}
	}
	if len(versions) == 0 {
		return fmt.Errorf("ssl.enabled.protocols names neither TLSv1.2 nor TLSv1.3, and older versions are not supported")
	}
	suites, err := cipherSuites(auth.ListenerConfig(static, listener, "", "ssl.cipher.suites"))
	if err != nil {
		return err
	}
	current := c.GetConfigForClient
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		now, err := current(hello)
		if err == nil {
			now.MinVersion, now.MaxVersion, now.CipherSuites = slices.Min(versions), slices.Max(versions), suites
		}
		return now, err
	}
	return nil
}

// cipherSuites returns the suites that a list names, or nil for an empty one. Go does not let the suites of TLS 1.3 be
// chosen, so their names are accepted and ignored.
func cipherSuites(list string) ([]uint16, error) {
	var ids []uint16
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		suites := tls.CipherSuites()
		at := slices.IndexFunc(suites, func(s *tls.CipherSuite) bool { return s.Name == name })
		if at < 0 {
			return nil, fmt.Errorf("ssl.cipher.suites: %s is not supported", name)
		}
		ids = append(ids, suites[at].ID)
	}
	return ids, nil
}
