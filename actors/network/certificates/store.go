package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// checkInterval is the interval at which the files are read.
	checkInterval = 2 * time.Second
	// From WarnBefore before a certificate expires, a warning is logged once per WarnInterval.
	WarnBefore   = 30 * 24 * time.Hour
	WarnInterval = 24 * time.Hour
)

// pair is the content of the files: a certificate with its key, and the trusted authorities.
type pair struct {
	own tls.Certificate
	// authorities is nil if the operating system's are used.
	authorities *x509.CertPool
	// roots are the certificates in authorities.
	roots []*x509.Certificate
	// expires is when the certificate, or one of those that it depends on, expires.
	expires time.Time
	// skipped names a file with a corrupt certificate beside the usable ones, or is nil. A node may have run with such a file for
	// years, so only a reload that introduces the corruption is rejected.
	skipped error
	// unsupported names the files with a certificate in a format that is not read, or is nil.
	unsupported error
}

func (p *pair) warnOfIgnored(log zerolog.Logger) {
	if err := errors.Join(p.skipped, p.unsupported); err != nil {
		log.Warn().Err(err).Msg("a certificate is ignored")
	}
}

// limitExpiry considers the authorities of the certificate, as nobody accepts it after the first of them has expired.
func (p *pair) limitExpiry(own []*x509.Certificate, now time.Time) {
	intermediates := x509.NewCertPool()
	for _, c := range own[1:] {
		intermediates.AddCert(c)
	}
	chains, err := own[0].Verify(x509.VerifyOptions{
		Roots: p.authorities, Intermediates: intermediates, CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return // other authorities sign the certificates of clients
	}
	var last time.Time
	for _, chain := range chains {
		first := chain[0].NotAfter
		for _, c := range chain {
			if c.NotAfter.Before(first) {
				first = c.NotAfter
			}
		}
		if first.After(last) {
			last = first
		}
	}
	p.expires = last
}

// Store holds the certificates of some files, as they are now. It is safe for concurrent use.
type Store struct {
	files Files
	clock clock.Clock
	log   zerolog.Logger
	now   atomic.Pointer[pair]
	// ofNode is set by RequireNode.
	ofNode  atomic.Bool
	reloads atomic.Uint64
	// fault is a string: why the files were rejected.
	fault atomic.Value

	mu     sync.Mutex
	closed bool
	timer  clock.Timer
	// read is what the files held when they were last loaded. failing means that the last check rejected them.
	read    *contents
	failing bool
	warned  time.Time
	// onReload are the functions of OnReload.
	onReload []func()
}

// Open reads the files, and returns an error if they can't be used. Close must be called.
func Open(f Files, c clock.Clock, log zerolog.Logger) (*Store, error) {
	if f.Certificate == "" {
		return nil, fmt.Errorf("no file with a certificate is given")
	}
	read, err := f.read()
	if err != nil {
		return nil, err
	}
	first, err := f.parse(read, c.Now())
	if err != nil {
		return nil, err
	}
	first.warnOfIgnored(log)
	s := &Store{files: f, clock: c, log: log, read: read}
	s.now.Store(first)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.warnOfExpiry()
	s.schedule()
	return s, nil
}

// Close stops rereading the files.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.timer.Stop()
}

// Expires returns when the certificate, or one of the authorities that it depends on, expires.
func (s *Store) Expires() time.Time { return s.now.Load().expires }

// CheckServer returns why clients that connect to a host name or an IP address reject the certificate even if they trust its CA, or nil.
func (s *Store) CheckServer(host string) error {
	leaf := s.now.Load().own.Leaf
	serves := func(u x509.ExtKeyUsage) bool { return u == x509.ExtKeyUsageServerAuth || u == x509.ExtKeyUsageAny }
	if len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) > 0 && !slices.ContainsFunc(leaf.ExtKeyUsage, serves) {
		return errors.New("its extended key usage lacks serverAuth")
	}
	if leaf.VerifyHostname(host) != nil {
		return errors.New("its subject alternative names lack that host")
	}
	return nil
}

// Issuer returns the name of the certificate's issuer, and whether the file has that issuer as an intermediate CA.
func (s *Store) Issuer() (name string, isIntermediate bool) {
	own := s.now.Load().own
	isIssuer := func(raw []byte) bool {
		c, err := x509.ParseCertificate(raw)
		return err == nil && bytes.Equal(c.RawSubject, own.Leaf.RawIssuer) && !bytes.Equal(c.RawSubject, c.RawIssuer)
	}
	return own.Leaf.Issuer.String(), slices.ContainsFunc(own.Certificate[1:], isIssuer)
}

// Chains are those that a TLS handshake has verified. Each leads from the peer's certificate to a CA.
type Chains [][]*x509.Certificate

// Trusts reports whether the CA of any chain is still trusted, perhaps with a renewed certificate. All chains count, since a resumed
// session keeps those of its first handshake, including the ones whose CA has been removed since.
func (s *Store) Trusts(chains Chains) bool {
	current := s.now.Load()
	isRoot := func(chain []*x509.Certificate) bool {
		ca := chain[len(chain)-1]
		return slices.ContainsFunc(current.roots, func(c *x509.Certificate) bool {
			return bytes.Equal(c.RawSubjectPublicKeyInfo, ca.RawSubjectPublicKeyInfo) && bytes.Equal(c.RawSubject, ca.RawSubject)
		})
	}
	// A chain ends at the first trusted CA. If its own issuer has taken that one's place since, Go still resumes the session.
	continuesToRoot := func(chain []*x509.Certificate) bool {
		intermediates := x509.NewCertPool()
		for _, c := range chain[1:] {
			intermediates.AddCert(c)
		}
		_, err := chain[0].Verify(x509.VerifyOptions{Roots: current.authorities, Intermediates: intermediates, CurrentTime: s.clock.Now(),
			KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})
		return err == nil
	}
	return slices.ContainsFunc(chains, isRoot) || current.authorities != nil && slices.ContainsFunc(chains, continuesToRoot)
}

// OnReload has f called whenever changed files were loaded. f must not block.
func (s *Store) OnReload(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onReload = append(s.onReload, f)
}

// Source names the file or the config that has the certificate.
func (s *Store) Source() string { return s.files.Certificate }

// Reloads returns how often changed files were loaded.
func (s *Store) Reloads() uint64 { return s.reloads.Load() }

// Fault returns why the files would be of no use at the next start, or "". It does not block.
func (s *Store) Fault() string {
	if fault, _ := s.fault.Load().(string); fault != "" {
		return fault
	}
	if expires := s.Expires(); s.clock.Now().After(expires) {
		return fmt.Sprintf("%s: the certificate or its CA expired on %s", s.files.Certificate, expires.Format(time.DateTime))
	}
	return ""
}

// schedule sets the timer for the next check. The caller holds mu.
func (s *Store) schedule() {
	if !s.closed {
		s.timer = s.clock.AfterFunc(checkInterval, func() { go s.checkAndSchedule() })
	}
}

func (s *Store) checkAndSchedule() {
	s.check()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.schedule()
}

// Reread rereads the files for a caller who has finished replacing them, so a fault is reported at once.
func (s *Store) Reread() {
	s.mu.Lock()
	s.failing = true
	s.mu.Unlock()
	s.check()
}

// check rereads the files.
func (s *Store) check() {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.warnOfExpiry()
	err := s.reload()
	switch {
	case err == nil:
		s.failing = false
		s.fault.Store("")
	case !s.failing:
		// The files may be replaced at this moment, one after the other. The next check reports what is still wrong.
		s.failing = true
	case err.Error() != s.Fault():
		s.fault.Store(err.Error())
		s.log.Error().Err(err).Msg("changed certificates can't be used: new connections keep using the previous ones; correct the files")
	}
}

// reload makes new connections use the content of the files, if that has changed and passes the checks of a start. The caller holds mu.
func (s *Store) reload() error {
	read, err := s.files.read()
	if err != nil || read.equal(s.read) {
		return err
	}
	next, err := s.files.parse(read, s.clock.Now())
	if err != nil {
		return err
	}
	if next.skipped != nil && s.now.Load().skipped == nil {
		return next.skipped
	}
	if s.ofNode.Load() {
		if err := s.checkOwn(next); err != nil {
			return fmt.Errorf("%s: %w", s.files.Certificate, err)
		}
	}
	if dropped := droppedHosts(s.now.Swap(next).own.Leaf, next.own.Leaf); len(dropped) > 0 {
		s.log.Warn().Str("file", s.files.Certificate).Strs("hosts", dropped).
			Msg("the new certificate lacks hosts that the previous one had: clients that use them, as to bootstrap, can't connect")
	}
	next.warnOfIgnored(s.log)
	s.reloads.Add(1)
	s.read, s.warned = read, time.Time{}
	s.log.Info().Str("file", s.files.Certificate).Time("expires", next.expires).
		Msg("certificates were replaced; open connections continue, new ones use these")
	for _, f := range s.onReload {
		f()
	}
	return nil
}

func droppedHosts(previous, next *x509.Certificate) []string {
	hosts := slices.Clone(previous.DNSNames)
	for _, ip := range previous.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return slices.DeleteFunc(hosts, func(host string) bool {
		return slices.Contains(next.DNSNames, host) || next.VerifyHostname(host) == nil
	})
}

// warnOfExpiry logs once a day that the certificate expires soon, or has expired. The caller holds mu.
func (s *Store) warnOfExpiry() {
	now, expires := s.clock.Now(), s.Expires()
	if expires.Sub(now) > WarnBefore || now.Sub(s.warned) < WarnInterval {
		return
	}
	s.warned = now
	s.log.Warn().Str("file", s.files.Certificate).Time("expires", expires).
		Msg("a certificate expires soon, and no new connection is accepted after that: replace the file; no restart is needed")
}

// Server returns a configuration for listeners, which always uses the current files. client says whether clients need a
// certificate of a trusted authority.
func (s *Store) Server(client tls.ClientAuthType) *tls.Config {
	c := s.base()
	c.ClientAuth = client
	c.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
		now := s.base()
		now.ClientAuth, now.ClientCAs = client, s.now.Load().authorities
		if now.ClientCAs == nil {
			now.ClientCAs = x509.NewCertPool() // none, and not those of the operating system
		}
		return now, nil
	}
	return c
}

// Client returns a configuration for connections to servers, with the authorities of this moment. Call it again for each
// connection. The caller sets ServerName, if what it dials with does not.
func (s *Store) Client() *tls.Config {
	c := s.base()
	c.RootCAs = s.now.Load().authorities
	return c
}

// base returns a configuration that presents the current certificate.
func (s *Store) base() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS12,
		Time:       s.clock.Now,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &s.now.Load().own, nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &s.now.Load().own, nil
		},
	}
}
