package certificates

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// clockSkew is how far a machine's clock may be behind the one that issues a certificate.
const clockSkew = time.Hour

// Authority signs certificates.
type Authority struct {
	certificate *x509.Certificate
	key         crypto.Signer
	// PEM is the authority's certificate.
	PEM []byte
}

// Subject says what a certificate is for.
type Subject struct {
	// Name is the common name. Kafka's rules take a client's user name from it.
	Name string
	// Hosts are the DNS names and IP addresses at which a server is reached.
	Hosts []string
	// Node gives the certificate the node role.
	Node bool
	// Role is the URI of that role: NodeRoleWithHost, or NodeRole, which is the default.
	Role string
	// Valid is how long the certificate is valid.
	Valid time.Duration
}

// NewAuthority creates an authority, and returns its key in PEM format.
func NewAuthority(name string, now time.Time, valid time.Duration) (a *Authority, key []byte, err error) {
	template, err := newTemplate(name, now, valid)
	if err != nil {
		return nil, nil, err
	}
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	a = &Authority{certificate: template}
	if a.PEM, key, err = a.sign(template); err != nil {
		return nil, nil, err
	}
	a, err = parseAuthority(a.PEM, key)
	return a, key, err
}

// OpenAuthority reads the authority in a directory.
func OpenAuthority(dir string) (*Authority, error) {
	path, keyPath := filepath.Join(dir, AuthorityFile), filepath.Join(dir, AuthorityKeyFile)
	text, err := readFile(path)
	if err != nil {
		return nil, err
	}
	key, err := readFile(keyPath)
	if err != nil {
		return nil, err
	}
	if err := checkKey(key, keyPath); err != nil {
		return nil, err
	}
	a, err := parseAuthority(text, key)
	if err != nil {
		return nil, fmt.Errorf("the authority in %s and %s: %w", path, keyPath, err)
	}
	return a, nil
}

func parseAuthority(certificate, key []byte) (*Authority, error) {
	both, err := tls.X509KeyPair(certificate, key)
	// While a CA is rotated, the file has several, and X509KeyPair tries only the first.
	for block, rest := pem.Decode(certificate); err != nil && block != nil; block, rest = pem.Decode(rest) {
		both, err = tls.X509KeyPair(pem.EncodeToMemory(block), key)
	}
	if err != nil {
		return nil, err
	}
	signer, ok := both.PrivateKey.(crypto.Signer)
	if !ok || !both.Leaf.IsCA {
		return nil, errors.New("the certificate is not one of an authority")
	}
	return &Authority{certificate: both.Leaf, key: signer, PEM: certificate}, nil
}

// IsIn reports whether a PEM file has the certificate that signs. The field PEM may have other CAs, too.
func (a *Authority) IsIn(file []byte) bool {
	for block, rest := pem.Decode(file); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, a.certificate.Raw) {
			return true
		}
	}
	return false
}

// Issue creates a key and its certificate, both in PEM format.
func (a *Authority) Issue(s Subject, now time.Time) (certificate, key []byte, err error) {
	if err := checkPeriod(a.certificate, now); err != nil {
		return nil, nil, fmt.Errorf("the authority can't sign: %w", err)
	}
	template, err := newTemplate(s.Name, now, s.Valid)
	if err != nil {
		return nil, nil, err
	}
	if template.NotAfter.After(a.certificate.NotAfter) {
		template.NotAfter = a.certificate.NotAfter
	}
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if len(s.Hosts) > 0 {
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
	}
	for _, host := range s.Hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	if s.Node {
		role, err := url.Parse(cmp.Or(s.Role, NodeRole))
		if err != nil {
			return nil, nil, err
		}
		template.URIs = []*url.URL{role}
	}
	return a.sign(template)
}

// nameConstraints identifies the extension that limits the names for which a CA may sign (RFC 5280, 4.2.1.10).
var nameConstraints = asn1.ObjectIdentifier{2, 5, 29, 30}

// CheckNames returns an error if the authority's name constraints would make a subject's certificate invalid.
func (a *Authority) CheckNames(s Subject, now time.Time) error {
	if !slices.ContainsFunc(a.certificate.Extensions, func(e pkix.Extension) bool { return e.Id.Equal(nameConstraints) }) {
		return nil
	}
	s.Valid = time.Hour
	text, key, err := a.Issue(s, now)
	if err != nil {
		return err
	}
	issued, err := tls.X509KeyPair(text, key)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AddCert(a.certificate)
	options := x509.VerifyOptions{Roots: roots, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	if _, err := issued.Leaf.Verify(options); err != nil {
		return fmt.Errorf("the certificate would be invalid: %w", explainRole(err))
	}
	return nil
}

// sign creates a key, and signs its certificate: with the authority's key or, for the authority itself, with the new one.
func (a *Authority) sign(template *x509.Certificate) (certificate, key []byte, err error) {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("creating a key: %w", err)
	}
	signer := a.key
	if signer == nil {
		signer = private
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, a.certificate, &private.PublicKey, signer)
	if err != nil {
		return nil, nil, fmt.Errorf("signing the certificate of %q: %w", template.Subject.CommonName, err)
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return nil, nil, fmt.Errorf("encoding a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), nil
}

func newTemplate(name string, now time.Time, valid time.Duration) (*x509.Certificate, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, fmt.Errorf("creating a serial number: %w", err)
	}
	return &x509.Certificate{
		SerialNumber: serial, Subject: pkix.Name{CommonName: name}, NotBefore: now.Add(-clockSkew), NotAfter: now.Add(valid),
	}, nil
}

// WriteFiles writes a certificate and its key. certificatePath is "" if the key's file has both. Only the owner can read
// the key. Unless overwrite is set, existing files are an error, and nothing is written.
func WriteFiles(certificatePath string, certificate []byte, keyPath string, key []byte, overwrite bool) error {
	for _, path := range []string{certificatePath, keyPath} {
		if path == "" || overwrite {
			continue
		}
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("writing %s: %w", path, fs.ErrExist)
		}
	}
	if err := writeFile(keyPath, key, 0o600); err != nil || certificatePath == "" {
		return err
	}
	return writeFile(certificatePath, certificate, 0o644)
}

// writeFile replaces a file as a whole, so that a running node never reads half of it.
func writeFile(path string, text []byte, mode fs.FileMode) error {
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".new*") // its mode is 0600
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Chmod(mode)
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
	}
	return err
}
