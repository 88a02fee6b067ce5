package certificates

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"strings"
)

// NewTLS returns the settings for TLS. Each argument is the name of a file in PEM format, or such a text itself.
// Without authorities, those of this machine are trusted. Without a key, it is in the same place as the certificate.
func NewTLS(authorities, certificate, key string) (*tls.Config, error) {
	return NewTLSWithWarnings(authorities, certificate, key, func(error) {})
}

// NewTLSWithWarnings is NewTLS that calls warn for each file with a certificate that is not loaded.
func NewTLSWithWarnings(authorities, certificate, key string, warn func(error)) (*tls.Config, error) {
	warnOfIgnored := func(text []byte, name string) {
		all, err := parseCertificates(text, name)
		if err == nil {
			err = cmp.Or(checkComplete(text, len(all), name), checkFormats(text, name))
		}
		if err != nil {
			warn(err)
		}
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if authorities != "" {
		text, err := ReadPEM(authorities)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s has no certificate in PEM format", nameOfPEM(authorities))
		}
		warnOfIgnored(text, nameOfPEM(authorities))
	}
	if certificate == "" {
		return c, nil
	}
	if key == "" {
		key = certificate
	}
	own, err := ReadPEM(certificate)
	if err != nil {
		return nil, err
	}
	secret, err := ReadPEM(key)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(own, secret)
	if err != nil {
		return nil, fmt.Errorf("the certificate in %s, with the key in %s: %w", nameOfPEM(certificate), nameOfPEM(key), err)
	}
	warnOfIgnored(own, nameOfPEM(certificate))
	c.Certificates = []tls.Certificate{pair}
	return c, nil
}

// InlineStores replaces those of two arguments for NewTLS that name a PKCS #12 or JKS store by its content as PEM.
func (p Passwords) InlineStores(authorities, certificate *string) error {
	return errors.Join(inlineStore(authorities, p.decodeTrustStore), inlineStore(certificate, p.decodeKeyStore))
}

// inlineStore leaves all that is no readable store to ReadPEM, also a pipe, which can be read only once.
func inlineStore(name *string, decode func(data []byte, path string) ([]byte, error)) error {
	if info, err := os.Stat(*name); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	data, _ := readFile(*name)
	if !isStore(data) {
		return nil
	}
	text, err := decode(data, *name)
	if err == nil {
		*name = string(text)
	}
	return err
}

// IsPEM reports whether a text is in PEM format, and so is not the name of a file.
func IsPEM(text string) bool { return strings.Contains(text, "-----BEGIN ") }

// ReadPEM returns a text in PEM format, which is given itself or as the name of its file.
func ReadPEM(text string) ([]byte, error) {
	all, path := []byte(text), "KEY.pem"
	if !IsPEM(text) {
		var err error
		if all, err = os.ReadFile(text); err != nil {
			return nil, err
		}
		path = text
	}
	all = NormalizePEM(all)
	if !IsPEM(string(all)) {
		return nil, fmt.Errorf("%s is not in PEM format. If it is a PKCS #12 or JKS store, name it in the client's properties "+
			"(--client-config), as ssl.truststore.location or ssl.keystore.location", text)
	}
	for rest := all; ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			return all, nil
		}
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil,
				fmt.Errorf("the key in %s is encrypted: decrypt it with `openssl pkey -in %s -out FILE`, and protect that file by its "+
					"mode", nameOfPEM(text), path)
		}
	}
}

func nameOfPEM(text string) string {
	if IsPEM(text) {
		return "the file of properties"
	}
	return text
}

// AcceptAnyName verifies who signed the certificate of a node, but not for which name.
func AcceptAnyName(c *tls.Config) {
	c.InsecureSkipVerify = true // VerifyConnection does the rest of its work
	c.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 {
			return errors.New("the node has no certificate")
		}
		o := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
		for _, intermediate := range s.PeerCertificates[1:] {
			o.Intermediates.AddCert(intermediate)
		}
		_, err := s.PeerCertificates[0].Verify(o)
		return err
	}
}
