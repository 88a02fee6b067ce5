package main

import (
	"crypto/x509"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// init provides the certificates of public authorities, for machines and containers that have none: nodes fetch the keys of logins over
// HTTPS. Those of the machine come first. The package fallback does the same, but parses them at the start of every command.
func init() {
	if hasUsualBundle() {
		return
	}
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		c, err := x509.ParseCertificate(root.Certificate)
		if err != nil {
			panic(err) // the binary is corrupt
		}
		pool.AddCertWithConstraint(c, root.Constraint)
	}
	x509.SetFallbackRoots(pool)
}

// hasUsualBundle reports whether crypto/x509 will find the machine's authorities in the first file that it tries on Linux.
func hasUsualBundle() bool {
	f, err := os.Open("/etc/ssl/certs/ca-certificates.crt")
	if err != nil {
		return false
	}
	defer f.Close()
	info, err := f.Stat()
	return err == nil && info.Size() > 0 && os.Getenv("SSL_CERT_FILE") == ""
}
