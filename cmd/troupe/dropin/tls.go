package dropin

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
)

// takeTLS turns the images' variables for certificates into ssl configs. The node reads the files, and explains how to convert JKS.
func (t *translation) takeTLS() error {
	for _, store := range []string{"ssl.keystore.", "ssl.truststore."} {
		if name := t.take(store + "filename"); name != "" {
			t.properties[store+"location"] = filepath.Join(t.Root, "/etc/kafka/secrets", name)
		}
	}
	all := append(slices.Clone(t.clients), t.controller)
	for _, l := range all {
		t.setDefault(l.prefix()+"ssl.client.auth", t.take("tls."+separators.Replace(strings.ToLower(l.name))+".client.auth"))
	}
	t.setDefault("ssl.client.auth", t.take("tls.client.auth"))
	trusted := t.take("tls.truststore.file")
	if !t.bitnami || !slices.ContainsFunc(all, func(l listener) bool { return l.protocol.TLS() }) {
		return nil
	}
	t.setDefault("ssl.client.auth", "required")
	file := func(name string) string { return t.findBitnamiConfig("certs/kafka." + name) }
	if !strings.EqualFold(t.take("tls.type"), "PEM") {
		t.setDefault("ssl.keystore.location", file("keystore.jks"))
		return nil
	}
	for key, path := range map[string]string{
		"ssl.keystore.certificate.chain": file("keystore.pem"), "ssl.keystore.key": file("keystore.key"),
		"ssl.truststore.certificates": cmp.Or(trusted, file("truststore.pem")),
	} {
		text, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("KAFKA_TLS_TYPE=PEM needs kafka.keystore.pem, kafka.keystore.key and kafka.truststore.pem in "+
				"/opt/bitnami/kafka/config/certs: %w", err)
		}
		t.setDefault(key, string(text))
	}
	return nil
}

// securePeers sets up mutual TLS between nodes if Kafka would secure the metadata or the replication, which both use the peer listener.
func (t *translation) securePeers() error {
	l := t.controller
	if !l.secured() || !l.protocol.TLS() && t.replication.protocol.TLS() {
		l = t.replication
	}
	if !l.secured() || t.Env["TROUPE_TLS"] != "" || t.Env["TROUPE_PEER_TLS"] == "off" {
		return nil
	}
	files, err := auth.ListenerFiles(t.properties, l.name)
	if err == nil {
		err = checkNodeCertificate(files)
	}
	if err != nil {
		return fmt.Errorf("the listener %s uses %s, so nodes need mutual TLS, but %w. Create certificates with `troupe cert`, mount them "+
			"and set TROUPE_TLS to their directory. On a trusted network, TROUPE_PEER_TLS=off does without", l.name, l.protocol, err)
	}
	t.Certificates = &files
	return nil
}

func checkNodeCertificate(files certificates.Files) error {
	if files.Certificate == "" {
		return errors.New("it has no certificate")
	}
	store, err := certificates.Open(files, clock.System(), zerolog.Nop())
	if err != nil {
		return err
	}
	defer store.Close()
	return store.CheckOwn()
}
