package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
	"testing"
)

func TestCertificateServesAHostOnlyWithItsNameAndServerAuth(t *testing.T) {
	names := []string{"a.example.com"}
	for name, c := range map[string]struct {
		leaf x509.Certificate
		want bool
	}{
		"any usage":       {x509.Certificate{DNSNames: names}, true},
		"serverAuth":      {x509.Certificate{DNSNames: names, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, true},
		"only clientAuth": {x509.Certificate{DNSNames: names, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}, false},
		"another name":    {x509.Certificate{DNSNames: []string{"b.example.com"}}, false},
	} {
		var s Store
		s.now.Store(&pair{own: tls.Certificate{Leaf: &c.leaf}})
		if err := s.CheckServer(names[0]); (err == nil) != c.want {
			t.Errorf("%s: got the error %v, want it valid: %t", name, err, c.want)
		}
	}
}

func TestHostIsDroppedUnlessTheNextCertificateCoversIt(t *testing.T) {
	previous := &x509.Certificate{DNSNames: []string{"a.example.com", "*.svc", "bootstrap"}, IPAddresses: []net.IP{{10, 0, 0, 1}}}
	next := &x509.Certificate{DNSNames: []string{"*.example.com", "*.svc"}}
	if got, want := droppedHosts(previous, next), []string{"bootstrap", "10.0.0.1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
