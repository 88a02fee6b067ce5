package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/network/peerlink"
)

// PeerTLS says whether connections between nodes use TLS. "" means PeerTLSRequire if the node has certificates, else
// PeerTLSOff, which is an error where clients authenticate (Options.ExposesPeers).
type PeerTLS string

const (
	PeerTLSOff PeerTLS = "off"
	// PeerTLSAccept uses TLS with the nodes that have it, and plain connections with the others. A cluster is in this
	// state while its nodes are restarted with certificates.
	PeerTLSAccept  PeerTLS = "accept"
	PeerTLSRequire PeerTLS = "require"
)

func (o *Options) checkPeerTLS() error {
	switch o.PeerTLS {
	case "", PeerTLSOff, PeerTLSAccept, PeerTLSRequire:
	default:
		return fmt.Errorf("peer-tls %s: want off, accept or require", o.PeerTLS)
	}
	switch {
	case o.PeerTLS == PeerTLSOff || o.PeerTLS == "" && o.TLS == nil:
		return nil
	case o.TLS == nil:
		return errors.New("TLS between nodes needs certificates: give them with --tls, or use --peer-tls off")
	case o.Peer == "":
		return nil
	}
	if err := o.TLS.CheckOwn(); err != nil {
		return fmt.Errorf("other nodes would reject this one: %w; use another certificate, or --peer-tls off", err)
	}
	return nil
}

// guardReloads applies the check of checkPeerTLS to certificates that are loaded later.
func (n *Node) guardReloads(context.Context) error {
	if store := n.peerSecurity().Certificates; store != nil && n.o.Peer != "" {
		store.RequireNode()
	}
	return nil
}

// HTTPTLS says whether the HTTP listener of a node with certificates also serves requests without TLS. "" means HTTPTLSAccept.
type HTTPTLS string

const (
	HTTPTLSAccept HTTPTLS = "accept"
	// HTTPTLSRequire serves only the probes without TLS.
	HTTPTLSRequire HTTPTLS = "require"
)

func (o *Options) checkHTTPTLS() error {
	switch {
	case o.HTTPTLS != "" && o.HTTPTLS != HTTPTLSAccept && o.HTTPTLS != HTTPTLSRequire:
		return fmt.Errorf("http-tls %s: want accept or require", o.HTTPTLS)
	case o.HTTPTLS == HTTPTLSRequire && o.TLS == nil:
		return errors.New("--http-tls require needs certificates: give them with --tls")
	}
	return nil
}

// SecuresAllKafkaClients reports whether every Kafka listener uses TLS and authenticates its clients.
func (o *Options) SecuresAllKafkaClients() bool {
	return o.needsLoginEverywhere() && !slices.ContainsFunc(o.Kafka, func(l Listener) bool { return !o.protocolOf(l).TLS() })
}

// requiresPeerTLS reports whether connections to other nodes always use TLS.
func (n *Node) requiresPeerTLS() bool { return n.peerSecurity().Required }

// peerSecurity returns which connections to other nodes use TLS.
func (n *Node) peerSecurity() peerlink.Security {
	if n.o.TLS == nil || n.o.PeerTLS == PeerTLSOff {
		return peerlink.Security{}
	}
	return peerlink.Security{Certificates: n.o.TLS, Required: n.o.PeerTLS != PeerTLSAccept}
}

// RereadCertificates rereads the files of all certificates now, and not at their next periodic check.
func (n *Node) RereadCertificates() {
	for _, store := range n.certificates.All() {
		store.Reread()
	}
}
