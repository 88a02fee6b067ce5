package certificates

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Either of these URIs among a certificate's names makes it the certificate of a node.
const (
	// NodeRole is the one that every release accepts. Go rejects a URI without a host under a CA with name constraints,
	// whatever other names the certificate has.
	NodeRole = "troupe:node"
	// NodeRoleWithHost replaces it under such a CA. Releases up to 28375a93 don't accept it.
	NodeRoleWithHost = "troupe://node"
)

func hasURI(c *x509.Certificate, uri string) bool {
	return slices.ContainsFunc(c.URIs, func(u *url.URL) bool { return u.String() == uri })
}

// CheckNode returns an error unless the other side of a connection has presented the certificate of a node, signed by
// a trusted authority.
func (s *Store) CheckNode(c tls.ConnectionState) error {
	if len(c.PeerCertificates) == 0 {
		return errors.New("it has presented no certificate, and nodes need one: start it with --tls")
	}
	return s.checkNode(c.PeerCertificates, s.now.Load().authorities)
}

// CheckOwn returns an error if other nodes would refuse this node's own certificate.
func (s *Store) CheckOwn() error { return s.checkOwn(s.now.Load()) }

// RequireNode makes the store reject changed files that would fail CheckOwn.
func (s *Store) RequireNode() { s.ofNode.Store(true) }

func (s *Store) checkOwn(p *pair) error {
	chain, err := x509.ParseCertificates(bytes.Join(p.own.Certificate, nil))
	if err != nil {
		return fmt.Errorf("reading this node's certificate: %w", err)
	}
	return s.checkNode(chain, p.authorities)
}

// checkNode verifies a chain of certificates, the node's own first.
func (s *Store) checkNode(chain []*x509.Certificate, authorities *x509.CertPool) error {
	leaf, now := chain[0], s.clock.Now()
	if authorities == nil {
		return errors.New("this node has no file with the authorities that sign the certificates of nodes")
	}
	if err := checkPeriod(leaf, now); err != nil {
		return err
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: authorities, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	var unknown x509.UnknownAuthorityError
	var invalid x509.CertificateInvalidError
	switch {
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		// The text of err has the current time, so it would be logged as a new reason again and again.
		return fmt.Errorf("the certificate of %s can't be verified: %w", Name(leaf), cmp.Or(checkPeriod(invalid.Cert, now), err))
	case errors.As(err, &unknown):
		return fmt.Errorf("the certificate of %s was signed by %q, which is not among the authorities in %s", Name(leaf), leaf.Issuer,
			s.files.Authorities)
	case err != nil:
		return fmt.Errorf("the certificate of %s can't be verified: %w", Name(leaf), explainRole(err))
	case !hasURI(leaf, NodeRole) && !hasURI(leaf, NodeRoleWithHost):
		return fmt.Errorf("the certificate of %s is not one of a node: it lacks the URI %s (or %s), which `troupe cert node` adds",
			Name(leaf), NodeRole, NodeRoleWithHost)
	}
	return nil
}

// explainRole adds the next step to a verification error that is about NodeRole. Package x509 has no type for it.
func explainRole(err error) error {
	if !strings.Contains(err.Error(), NodeRole) {
		return err
	}
	return fmt.Errorf("%w; under a CA with name constraints, replace the URI %s with %s (troupe cert node --uri %[3]s)", err, NodeRole,
		NodeRoleWithHost)
}

// Nodes returns a configuration for both sides of connections between nodes. It always uses the current files. The
// handshake succeeds with any certificate: the caller must call CheckNode after it, and can then tell the other side the
// reason for a refusal, which an alert of TLS can't.
func (s *Store) Nodes() *tls.Config {
	c := s.base()
	c.MinVersion = tls.VersionTLS13
	c.ClientAuth = tls.RequestClientCert
	c.InsecureSkipVerify = true // CheckNode verifies it
	c.SessionTicketsDisabled = true
	c.DynamicRecordSizingDisabled = true // these connections carry much data from the beginning
	return c
}
