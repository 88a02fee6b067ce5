package clusterhealth

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
)

// Node is the node on which the probes of kinds run, several times a second. Each method returns nil unless the node has that fault. It may
// wait for a lock, but not for a disk or the network.
type Node interface {
	BlockedRoute() *Finding
	FailingLogOutput() *Finding
	FailingStore() *Finding
	ForeignSeed() *Finding
	HangingTransaction() *Finding
	LostHostName() *Finding
	LostIntermediateCA() *Finding
	LostObject() *Finding
	MissingHostName() *Finding
	MissingRoute() *Finding
	MissingStore() *Finding
	OfflineDisk() *Finding
	Overloaded() *Finding
	RepeatedPauses() *Finding
	StalledLeaders() *Finding
	UnusableCertificate() *Finding
	UnusableProvider() *Finding
	WrongClock() *Finding
}

// Finding is what a probe has found.
type Finding struct {
	// Detail is what the other nodes don't learn. The doctor adds it to the fault's text. It may be empty.
	Detail string
	// Peers are set if the node has the fault only with these nodes, so that one of them may be the cause. Only a bit carries them.
	Peers []msg.NodeID
}

// Probe runs all probes, and returns what the node reports to the others.
func Probe(n Node) (defects nodehealth.Defects, peers nodehealth.DefectPeers, named nodehealth.NamedDefects) {
	for _, k := range kinds {
		if k.probe == nil {
			continue
		}
		switch found := k.probe(n); {
		case found == nil:
		case k.bit == 0:
			named = named.With(string(k.cause))
		default:
			defects, peers = defects|k.bit, peers.With(k.bit, found.Peers)
		}
	}
	return defects, peers, named
}

// Details returns those of the node's faults.
func Details(n Node) map[Cause]string {
	details := map[Cause]string{}
	for _, k := range kinds {
		for _, probe := range []func(Node) *Finding{k.probe, k.detail} {
			if probe == nil {
				continue
			}
			if found := probe(n); found != nil && found.Detail != "" {
				details[k.cause] = found.Detail
			}
		}
	}
	return details
}
