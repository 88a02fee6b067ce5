package cluster

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
)

// TLS encrypts all connections, those of clients and those between nodes, with certificates that are made for the test.
// Clients need Cluster.TLSConfig, or trust the file Cluster.AuthorityFile.
func TLS() Option { return func(o *options) { o.secure = true } }

// Users makes clients log in with a user's name and password, which are the keys and values of the map. Each user may do
// everything, unless SuperUsers is given, too. Users includes TLS. Kafka clients log in with the mechanism PLAIN.
func Users(passwords map[string]string) Option {
	return func(o *options) { o.secure, o.users = true, passwords }
}

// SuperUsers makes the cluster enforce ACLs. Only these users may do everything, and the others what ACLs allow.
func SuperUsers(names ...string) Option { return func(o *options) { o.superUsers = names } }

// security is what clients need to trust a cluster with TLS.
type security struct {
	authority *certificates.Authority
	pool      *x509.CertPool
}

// certificateLife is longer than any test.
const certificateLife = 24 * time.Hour

func (c *Cluster) certificateFiles() certificates.Files {
	return certificates.InDirectory(filepath.Join(c.dir, "tls"))
}

// AuthorityFile returns the path of the certificate, in PEM format, that has signed those of the nodes.
func (c *Cluster) AuthorityFile() string { return c.certificateFiles().Authorities }

// TLSConfig returns the settings with which clients connect to a cluster with TLS.
func (c *Cluster) TLSConfig() *tls.Config {
	c.t.Helper()
	c.needAuthority()
	return &tls.Config{RootCAs: c.pool, MinVersion: tls.VersionTLS12}
}

// Certificate makes a certificate with which a client proves that it is a user; it belongs into the Certificates of
// TLSConfig. NATS and HTTP clients can use it instead of a password. Kafka clients can after Set("ssl.client.auth",
// "requested"), in a cluster without Users. The principal is User:CN=NAME.
func (c *Cluster) Certificate(user string) tls.Certificate {
	c.t.Helper()
	c.needAuthority()
	certificate, key, err := c.authority.Issue(certificates.Subject{Name: user, Valid: certificateLife}, time.Now())
	if err != nil {
		c.t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		c.t.Fatal(err)
	}
	return pair
}

func (c *Cluster) needAuthority() {
	c.t.Helper()
	if c.authority == nil {
		c.t.Fatal("the cluster has no certificates: start it with the option TLS or Users")
	}
}

func (c *Cluster) makeCertificates() {
	c.t.Helper()
	if !c.o.secure {
		return
	}
	authority, authorityKey, err := certificates.NewAuthority("test", time.Now(), certificateLife)
	if err != nil {
		c.t.Fatal(err)
	}
	node, key, err := authority.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1", "::1", "localhost"}, Node: true,
		Valid: certificateLife}, time.Now())
	if err != nil {
		c.t.Fatal(err)
	}
	files := c.certificateFiles()
	if err := os.MkdirAll(filepath.Dir(files.Certificate), 0o700); err != nil {
		c.t.Fatal(err)
	}
	if err := certificates.WriteFiles(files.Certificate, node, files.Key, key, false); err != nil {
		c.t.Fatal(err)
	}
	ofAuthority := filepath.Join(filepath.Dir(files.Authorities), certificates.AuthorityKeyFile)
	if err := certificates.WriteFiles(files.Authorities, authority.PEM, ofAuthority, authorityKey, false); err != nil {
		c.t.Fatal(err)
	}
	c.authority, c.pool = authority, x509.NewCertPool()
	c.pool.AppendCertsFromPEM(authority.PEM)
}

// secureNode adds the certificates, the users and their rights to what a node is started with.
func (c *Cluster) secureNode(s *childSpec) {
	if len(c.o.superUsers) > 0 {
		s.Static["authorizer.mode"], s.Static["super.users"] = string(auth.On), "User:"+strings.Join(c.o.superUsers, ";User:")
	}
	if !c.o.secure {
		return
	}
	s.Certificates, s.Protocol = filepath.Dir(c.AuthorityFile()), auth.SSL
	if len(c.o.users) == 0 {
		return
	}
	if _, set := s.Static["authorizer.mode"]; !set && len(c.o.superUsers) == 0 {
		s.Static["authorizer.mode"] = string(auth.Off)
	}
	s.Protocol = auth.SASLSSL
	var users strings.Builder
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	for _, name := range slices.Sorted(maps.Keys(c.o.users)) {
		fmt.Fprintf(&users, ` user_%s="%s"`, name, quote.Replace(c.o.users[name]))
	}
	s.Static["sasl.jaas.config"] = "org.apache.kafka.common.security.plain.PlainLoginModule required" + users.String() + ";"
}

// certificates opens the certificates of a node.
func (s *childSpec) certificates(log zerolog.Logger) (*certificates.Store, error) {
	if s.Certificates == "" {
		return nil, nil
	}
	return certificates.Open(certificates.InDirectory(s.Certificates), clock.System(), log)
}
