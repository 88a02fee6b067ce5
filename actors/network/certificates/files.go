package certificates

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// Files are the paths of PEM files, or of PKCS #12 or JKS stores.
type Files struct {
	// Certificate holds the certificate, followed by those of intermediate authorities. Key holds its key; "" means that
	// the key is in the file Certificate.
	Certificate, Key string
	// Authorities holds the certificates of the authorities that are trusted. "" means those of the operating system for
	// servers, and none for clients.
	Authorities string
	Passwords   Passwords

	// texts replaces the contents of the files, which are then only names in messages.
	texts *contents
}

// WithTexts returns files whose contents are given. Messages use the paths in f as their names.
func (f Files) WithTexts(certificate, key, authorities string) Files {
	f.texts = &contents{NormalizePEM([]byte(certificate)), NormalizePEM([]byte(key)), NormalizePEM([]byte(authorities))}
	return f
}

// The files that `troupe cert` writes into a directory.
const (
	AuthorityFile    = "ca.pem"
	AuthorityKeyFile = "ca.key"
	NodeFile         = "node.pem"
	NodeKeyFile      = "node.key"
)

// InDirectory returns the files of a node that `troupe cert` has written into a directory.
func InDirectory(dir string) Files {
	return Files{
		Certificate: filepath.Join(dir, NodeFile), Key: filepath.Join(dir, NodeKeyFile), Authorities: filepath.Join(dir, AuthorityFile),
	}
}

// maxFileBytes is the maximum size of a file.
const maxFileBytes = 4 << 20

// contents are the bytes of the files, to recognise changes.
type contents struct{ certificate, key, authorities []byte }

func (c *contents) equal(d *contents) bool {
	return bytes.Equal(c.certificate, d.certificate) && bytes.Equal(c.key, d.key) && bytes.Equal(c.authorities, d.authorities)
}

func (f Files) read() (*contents, error) {
	if f.texts != nil {
		return f.texts, nil
	}
	var c contents
	var err error
	if c.certificate, err = readFile(f.Certificate); err != nil {
		return nil, err
	}
	if f.Key != "" {
		if c.key, err = readFile(f.Key); err != nil {
			return nil, err
		}
	}
	if f.Authorities != "" {
		c.authorities, err = readFile(f.Authorities)
	}
	return &c, err
}

// readFile reads a file of PEM blocks, or a store.
func readFile(path string) ([]byte, error) {
	if IsPEM(path) { // the error of Open would repeat it, and it may be a private key
		return nil, errors.New("reading a certificate or key: got a text in PEM format, want the name of its file")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading a certificate or key: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("reading a certificate or key: %w", err)
	case len(text) > maxFileBytes:
		return nil, fmt.Errorf("%s is larger than %d bytes, which no file of certificates is", path, maxFileBytes)
	case isStore(text):
		return text, nil
	case bytes.HasPrefix(text, []byte{0x30}) && !bytes.Contains(text, []byte("-----BEGIN ")):
		return nil, fmt.Errorf("%s is not PEM, PKCS #12 or JKS: convert a DER certificate with `openssl x509 -inform der -in %s "+
			"-out certificate.pem`", path, path)
	}
	return NormalizePEM(text), nil
}

// decodeStores returns the contents as PEM. Deriving a key from a password is slow, so read leaves that to files that have changed.
func (f Files) decodeStores(c contents) (_ *contents, err error) {
	c.certificate, err = f.Passwords.decodeKeyStore(c.certificate, f.Certificate)
	if err != nil {
		return nil, err
	}
	if f.Key == "" {
		c.key = c.certificate
	}
	c.authorities, err = f.Passwords.decodeTrustStore(c.authorities, f.Authorities)
	return &c, err
}

// parse returns the certificates of the files, which must be valid at the time now.
func (f Files) parse(c *contents, now time.Time) (*pair, error) {
	c, err := f.decodeStores(*c)
	if err != nil {
		return nil, err
	}
	certificates, err := parseCertificates(c.certificate, f.Certificate)
	if err != nil {
		return nil, err
	}
	keyPath := f.Key
	if keyPath == "" {
		keyPath = f.Certificate
	}
	if err := checkKey(c.key, keyPath); err != nil {
		return nil, err
	}
	leaf := certificates[0]
	if err := checkPeriod(leaf, now); err != nil {
		return nil, fmt.Errorf("%s: %w", f.Certificate, err)
	}
	own, err := tls.X509KeyPair(c.certificate, c.key)
	if err != nil {
		return nil, fmt.Errorf("the key in %s is not the one of the certificate in %s: %s", keyPath, f.Certificate,
			strings.TrimPrefix(err.Error(), "tls: "))
	}
	own.Leaf = leaf // GODEBUG can turn that off in package tls
	p := &pair{own: own, expires: leaf.NotAfter, skipped: checkComplete(c.certificate, len(certificates), f.Certificate)}
	p.unsupported = checkFormats(c.certificate, f.Certificate)
	if f.Authorities == "" {
		return p, nil
	}
	p.roots, err = parseCertificates(c.authorities, f.Authorities)
	if err != nil {
		return nil, err
	}
	p.skipped = cmp.Or(p.skipped, checkComplete(c.authorities, len(p.roots), f.Authorities))
	p.unsupported = errors.Join(p.unsupported, checkFormats(c.authorities, f.Authorities))
	p.authorities = x509.NewCertPool()
	for _, a := range p.roots {
		p.authorities.AddCert(a)
	}
	p.limitExpiry(certificates, now)
	return p, nil
}

// certificateBoundary matches the first and the last line of a certificate, unless they are commented out.
var certificateBoundary = lazyregexp.New(`(?m)^[ \t]*-----(BEGIN|END) CERTIFICATE-----`)

// checkComplete returns an error if a file has more certificates than were parsed. pem.Decode skips a corrupt one without an error.
func checkComplete(text []byte, parsed int, path string) error {
	if len(certificateBoundary.FindAllIndex(text, -1)) > 2*parsed {
		return fmt.Errorf("%s has a truncated or corrupt certificate: copy the file again, or remove that certificate", path)
	}
	return nil
}

// otherCertificates matches the first line of a block that has certificates in a format that Go does not read.
var otherCertificates = lazyregexp.New(`(?m)^[ \t]*-----BEGIN ([A-Z0-9. ]{1,30} CERTIFICATE|PKCS ?#?7[A-Z ]{0,30}|CMS)-----`)

// checkFormats returns an error that names the first such block of a file.
func checkFormats(text []byte, path string) error {
	found := otherCertificates.FindSubmatch(text)
	if found == nil {
		return nil
	}
	command := "openssl pkcs7 -print_certs"
	if bytes.HasSuffix(found[1], []byte("CERTIFICATE")) {
		command = "openssl x509"
	}
	return fmt.Errorf("%s has a block BEGIN %s, which is not loaded: convert it to BEGIN CERTIFICATE with `%s`", path, found[1], command)
}

// parseCertificates returns all certificates in a file, at least one.
func parseCertificates(text []byte, path string) ([]*x509.Certificate, error) {
	var all []*x509.Certificate
	for {
		var block *pem.Block
		if block, text = pem.Decode(text); block == nil {
			break
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		c, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("certificate %d in %s can't be read: %w", len(all)+1, path, err)
		}
		all = append(all, c)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no certificate in PEM format (-----BEGIN CERTIFICATE-----)", path)
	}
	return all, nil
}

// FirstExpiry returns when the first of the certificates in a PEM text expires, if it has any.
func FirstExpiry(text string) (first time.Time, exists bool) {
	all, _ := parseCertificates([]byte(text), "") // an error leaves none
	for _, c := range all {
		if !exists || c.NotAfter.Before(first) {
			first, exists = c.NotAfter, true
		}
	}
	return first, exists
}

// checkKey refuses a file without a key that can be read without a password.
func checkKey(text []byte, path string) error {
	for {
		var block *pem.Block
		block, text = pem.Decode(text)
		switch {
		case block == nil:
			return fmt.Errorf("%s has no private key in PEM format (-----BEGIN PRIVATE KEY-----)", path)
		case block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "":
			return fmt.Errorf("the key in %s is encrypted: decrypt it with `openssl pkey -in %s -out FILE`, and protect the file "+
				"by its mode",
				path, path)
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			return nil
		}
	}
}

// checkPeriod returns an error if a certificate has expired or is not valid yet.
func checkPeriod(c *x509.Certificate, now time.Time) error {
	switch {
	case now.After(c.NotAfter):
		return fmt.Errorf("the certificate of %s expired on %s", Name(c), c.NotAfter.Format(time.DateTime))
	case now.Before(c.NotBefore):
		return fmt.Errorf("the certificate of %s is valid from %s on only: check this machine's clock", Name(c),
			c.NotBefore.Format(time.DateTime))
	}
	return nil
}

// Name returns how messages name a certificate: its subject in quotes.
func Name(c *x509.Certificate) string { return fmt.Sprintf("%q", c.Subject) }
