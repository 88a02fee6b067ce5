package node

import (
	"context"
	"fmt"
	"maps"
	"net"
	"path/filepath"
	"sync/atomic"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/node/datadir"
)

// tlsHost is the host that the clients of a listener expect in its certificate. Nodes don't verify each other's names, so nothing else
// notices a certificate without it.
type tlsHost struct {
	listener, host string
	store          *certificates.Store
	// guessed means that clients are not given the host, and may use another one. It then counts only once a certificate has had it.
	guessed bool
	// certified is set once a certificate of the listener has had the host, also before a restart.
	certified atomic.Bool
	// logged is the last mismatch that was logged.
	logged string
}

// tlsHosts returns those of the listeners for clients. The listeners must be bound.
func (n *Node) tlsHosts() (all []*tlsHost) {
	for _, l := range n.listeners.kafka {
		if l.certificates != nil {
			all = append(all, &tlsHost{listener: "Kafka listener " + l.name, host: l.advertised.Host, store: l.certificates})
		}
	}
	add := func(listener, bind string, guessed bool) {
		host, _, err := net.SplitHostPort(bind)
		if host == "" || net.ParseIP(host).IsUnspecified() { // see advertisedNATS
			host = n.listeners.kafka[0].advertised.Host
		}
		if err == nil && !isLoopback(host) {
			all = append(all, &tlsHost{listener: listener, host: host, store: n.o.TLS, guessed: guessed})
		}
	}
	if n.o.TLS != nil {
		add("NATS listener", n.o.NATS, false)
		add("WebSocket listener", n.o.NATSWebSocket, false)
		add("HTTP listener", n.o.HTTP, true)
	}
	return all
}

// mismatch describes a certificate that lacks the host, or returns "". lost means that an earlier one had it.
func (h *tlsHost) mismatch() (text string, lost bool) {
	lost = h.certified.Load()
	err := h.store.CheckServer(h.host)
	if err == nil || h.guessed && !lost {
		return "", false
	}
	return fmt.Sprintf("the certificate in %s is not valid for %s, the host of the %s: %v", h.store.Source(), h.host, h.listener, err), lost
}

// hostMismatches describes the certificates that have lost their listener's host, or those that never had it. It does not block.
func (n *Node) hostMismatches(lost bool) (texts []string) {
	for _, h := range n.listeners.hosts {
		if text, wasLost := h.mismatch(); text != "" && wasLost == lost {
			texts = append(texts, text)
		}
	}
	return texts
}

// watchTLSHosts logs mismatches, and saves which hosts were certified: it is usual to replace a certificate and restart at once.
func (n *Node) watchTLSHosts(context.Context) error {
	if n.listeners.hosts = n.tlsHosts(); len(n.listeners.hosts) == 0 {
		return nil
	}
	saved, err := datadir.ReadCertifiedHosts(n.o.Dir)
	if err != nil {
		n.log.Warn().Err(err).Msg("can't tell which hosts the previous certificates had, so a missing one is only a warning")
	}
	for _, h := range n.listeners.hosts {
		h.certified.Store(saved[h.listener] == h.host)
	}
	check := func() {
		// A full disk has its own fault, and the next check tries again.
		if now := n.compareTLSHosts(); !maps.Equal(now, saved) && datadir.WriteCertifiedHosts(n.o.Dir, now) == nil {
			saved = now
		}
	}
	check()
	n.lifetime.served.Go(func() {
		for n.sleep(n.lifetime.running, trustInterval) == nil {
			check()
		}
	})
	return nil
}

// compareTLSHosts logs each new mismatch, and returns the certified hosts by listener.
func (n *Node) compareTLSHosts() map[string]string {
	certified := map[string]string{}
	for _, h := range n.listeners.hosts {
		if h.store.CheckServer(h.host) == nil {
			h.certified.Store(true)
		}
		if h.certified.Load() {
			certified[h.listener] = h.host
		}
		text, lost := h.mismatch()
		switch {
		case text == "" || text == h.logged:
		case lost:
			n.log.Error().Str("error", text).Str("file", filepath.Join(n.o.Dir, datadir.CertifiedHostsFile)).
				Msg("unlike the previous certificate, this one is not valid for the host, so new connections of clients fail: replace " +
					"it; if no client verifies it, delete this file and restart the node")
		default:
			n.log.Warn().Str("error", text).
				Msg("clients that verify the host name can't connect: replace the certificate, or advertise a host that it has")
		}
		h.logged = text
	}
	return certified
}
