package peerlink

import (
	"bytes"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/poll"
)

func newAuthority(t testing.TB) *certificates.Authority {
	t.Helper()
	a, _, err := certificates.NewAuthority("authority "+t.Name(), time.Now(), 24*time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// writeCertificate writes a certificate for a node into a new directory.
func writeCertificate(t testing.TB, a *certificates.Authority, s certificates.Subject) (dir string) {
	t.Helper()
	dir = t.TempDir()
	certificate, key, err := a.Issue(s, time.Now())
	f := certificates.InDirectory(dir)
	if err == nil {
		err = certificates.WriteFiles(f.Certificate, certificate, f.Key, key, false)
	}
	if err == nil {
		err = os.WriteFile(f.Authorities, a.PEM, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func openCertificates(t testing.TB, dir string, c clock.Clock) *certificates.Store {
	t.Helper()
	s, err := certificates.Open(certificates.InDirectory(dir), c, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// ofNode returns the certificates of a node.
func ofNode(t testing.TB, a *certificates.Authority) *certificates.Store {
	t.Helper()
	dir := writeCertificate(t, a, certificates.Subject{Name: "node", Node: true, Valid: time.Hour})
	return openCertificates(t, dir, clock.System())
}

func isSecured(n *node, peer msg.NodeID) bool {
	return slices.ContainsFunc(n.Peers(), func(p PeerStatus) bool { return p.Node == peer && p.Secured })
}

func TestNodesUseTLSIfBothHaveIt(t *testing.T) {
	a := newAuthority(t)
	off, accept, require := Security{}, Security{Certificates: ofNode(t, a)}, Security{Certificates: ofNode(t, a), Required: true}
	for _, c := range []struct {
		name            string
		dialed, dialing Security
		secured         bool
		refused         string
	}{
		{"off, off", off, off, false, ""},
		{"off, accept", off, accept, false, ""},
		{"off, require", off, require, false, "does not use TLS, which this node requires"},
		{"accept, off", accept, off, false, ""},
		{"accept, accept", accept, accept, true, ""},
		{"accept, require", accept, require, true, ""},
		{"require, off", require, off, false, "accepts only other nodes that use TLS"},
		{"require, accept", require, accept, true, ""},
		{"require, require", require, require, true, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			noLeaks(t)
			oa, ob := options(1), options(2)
			oa.Security, ob.Security = c.dialing, c.dialed
			a, b := start(t, oa), start(t, ob)
			a.Connect(2, b.endpoint())
			if c.refused != "" {
				poll.NoError(t, func() error { return poll.Want(a.log.Count(c.refused) == 1, "got %v, want a line about it", a.log) })
				return
			}
			a.awaitEvents("up 2")
			b.awaitEvents("up 1")
			if got := isSecured(a, 2) && isSecured(b, 1); got != c.secured {
				t.Errorf("secured: %v, want %v", got, c.secured)
			}
			if canSign() {
				a.awaitWatch(2)
				b.awaitWatch(1)
			}
			big := bytes.Repeat([]byte("0123456789"), 50_000)
			a.Send(2, Bulk, recordedKind, big[:7], big[7:40_000], big[40_000:])
			b.awaitFrames("1:" + string(big))
		})
	}
}

// Both sides log the cause once, whichever of them has the certificate that is refused.
func TestBothNodesLogWhyACertificateIsRefused(t *testing.T) {
	a := newAuthority(t)
	past := clock.NewVirtual(time.Now().Add(-50 * time.Minute))
	for _, c := range []struct {
		name string
		bad  *certificates.Store
		want string
	}{
		{"of a client", openCertificates(t, writeCertificate(t, a, certificates.Subject{Name: "app", Valid: time.Hour}), clock.System()),
			`CN=app\" is not one of a node`},
		{"foreign", ofNode(t, newAuthority(t)), "which is not among the authorities"},
		{"expired", openCertificates(t, writeCertificate(t, a, certificates.Subject{Name: "old", Node: true, Valid: -time.Minute}), past),
			`CN=old\" expired on`},
	} {
		for _, badDials := range []bool{true, false} {
			t.Run(c.name, func(t *testing.T) {
				noLeaks(t)
				oa, ob := options(1), options(2)
				oa.Security, ob.Security = Security{Certificates: c.bad}, Security{Certificates: ofNode(t, a)}
				if !badDials {
					oa.Security, ob.Security = ob.Security, oa.Security
				}
				a, b := start(t, oa), start(t, ob)
				a.Connect(2, b.endpoint())
				for _, n := range []*node{a, b} {
					n.awaitLine(c.want)
				}
				poll.Until(t, "more attempts", func() bool { return a.sessions.Load() > 3 })
				if n, m := a.log.Count(c.want), b.log.Count(c.want); n != 1 || m != 1 {
					t.Errorf("logged %d and %d times, want once each:\n%s\n%s", n, m, a.log, b.log)
				}
			})
		}
	}
}
