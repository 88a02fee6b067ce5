package certs

import (
	"crypto/tls"
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/auth"
)

// Options configure a Set.
type Options struct {
	// Shared are the certificates for all listeners, or nil. The caller closes them.
	Shared *certificates.Store
	// Static are the node's static configs.
	Static map[string]string
	// Opened is called with each store that the set opens.
	Opened func(*certificates.Store)
	Clock  clock.Clock
	Log    zerolog.Logger
}

// Set is all certificates of a node. It is safe for concurrent use, but only one goroutine may call ForListener.
type Set struct {
	o   Options
	own atomic.Pointer[[]*certificates.Store]
}

// NewSet returns a set that has only the shared certificates.
func NewSet(o Options) *Set { return &Set{o: o} }

// ForListener opens the certificates of a Kafka listener's ssl configs, or else returns the shared ones.
func (s *Set) ForListener(listener string, clients tls.ClientAuthType) (*certificates.Store, error) {
	const inlineCAs = "ssl.truststore.certificates"
	files, err := auth.ListenerFiles(s.o.Static, listener)
	switch {
	case err != nil:
		return nil, err
	case clients != tls.NoClientCert && files.Authorities != inlineCAs && auth.ListenerConfig(s.o.Static, listener, "", inlineCAs) != "":
		return nil, fmt.Errorf("%s needs ssl.keystore.key, or other CAs would verify clients: set that, or put the CAs into a file "+
			"for ssl.truststore.location", inlineCAs)
	case files.Certificate == "" && s.o.Shared == nil:
		return nil, fmt.Errorf("it has no certificate: give one for all listeners with --tls, or a key store with ssl.keystore.location")
	case files.Certificate == "" && files.Authorities != "":
		return nil, fmt.Errorf("ssl.truststore.location needs ssl.keystore.location")
	case files.Certificate == "":
		return s.o.Shared, nil
	}
	store, err := certificates.Open(files, s.o.Clock, s.o.Log)
	if err == nil {
		all := append(s.OfListeners(), store)
		s.own.Store(&all)
		s.o.Opened(store)
	}
	return store, err
}

// OfListeners returns the certificates that ForListener has opened so far.
func (s *Set) OfListeners() []*certificates.Store {
	if all := s.own.Load(); all != nil {
		return *all
	}
	return nil
}

// All returns the shared certificates, and those that listeners have opened so far.
func (s *Set) All() []*certificates.Store {
	if s.o.Shared == nil {
		return s.OfListeners()
	}
	return append([]*certificates.Store{s.o.Shared}, s.OfListeners()...)
}

// Faults returns why the node would not start again with the files that it has now. It does not block.
func (s *Set) Faults() (faults []string) {
	for _, store := range s.All() {
		if fault := store.Fault(); fault != "" && !slices.Contains(faults, fault) { // listeners may share files
			faults = append(faults, fault)
		}
	}
	return faults
}

// Close ends the reloading of the listeners' own certificates.
func (s *Set) Close() {
	for _, store := range s.OfListeners() {
		store.Close()
	}
}
