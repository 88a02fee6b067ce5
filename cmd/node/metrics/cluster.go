package metrics

import (
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/remote"
)

// clusterStatus is the state of a node in its cluster, according to its own image.
type clusterStatus struct {
	// isController means that this node's controller is the cluster's controller.
	isController bool
	// nodes counts all nodes of the cluster, fenced those that are fenced, draining those that are drained or
	// decommissioned.
	nodes, fenced, draining int
	// level is the feature level.
	level int
	// offset is the offset of the last applied metadata record. lag is the number of committed ones that are not
	// applied yet.
	offset, lag int64
	// leaseAge is the time since the controller last renewed this node's lease. It is 0 on the controller's node, which
	// needs no lease.
	leaseAge time.Duration
}

// controllerMetrics need no metadata. An alert tells from them that a cluster whose nodes all wait for it has no controller.
var controllerMetrics = table[clusterStatus]{
	{newDesc("controller", "leads", "1 on the node with the active controller, 0 on the others."), gauge,
		func(s *clusterStatus) float64 { return boolValue(s.isController) }},
}

var clusterMetrics = table[clusterStatus]{
	{newDesc("controller", "image_offset", "Offset of the last metadata record that this node has applied."), gauge,
		func(s *clusterStatus) float64 { return float64(s.offset) }},
	{newDesc("controller", "image_lag_records", "Committed metadata records that this node has not applied yet."), gauge,
		func(s *clusterStatus) float64 { return float64(s.lag) }},
	{newDesc("controller", "lease_age_seconds",
		"Time since the controller renewed this node's lease; 0 at the controller. A node is fenced after 6 s."), gauge,
		func(s *clusterStatus) float64 { return s.leaseAge.Seconds() }},
	{newDesc("cluster", "feature_level", "The cluster's feature level, as this node knows it. It rises when all nodes run a new release."),
		gauge, func(s *clusterStatus) float64 { return float64(s.level) }},
	{newDesc("cluster", "nodes", "Registered nodes."), gauge, func(s *clusterStatus) float64 { return float64(s.nodes) }},
	{newDesc("cluster", "nodes_fenced", "Fenced nodes: they have stopped, or the controller does not hear from them."), gauge,
		func(s *clusterStatus) float64 { return float64(s.fenced) }},
	{newDesc("cluster", "nodes_draining", "Nodes that are being drained or decommissioned."), gauge,
		func(s *clusterStatus) float64 { return float64(s.draining) }},
}

func (m *Meter) clusterStatus() clusterStatus {
	image := m.o.Image()
	s := clusterStatus{nodes: len(image.Nodes()), level: image.Level(), offset: image.Offset()}
	for _, other := range image.Nodes() {
		if other.Fenced {
			s.fenced++
		}
		if other.Draining || other.Leaving {
			s.draining++
		}
	}
	if log, ok := m.parts.Host.Partition(msg.TopicPartition{Topic: msg.MetadataTopicID}); ok {
		state := log.View().State()
		s.isController = state.ServesAsLeader(m.o.Node.ID, m.o.Clock.Now())
		s.lag = max(0, state.HighWatermark-1-s.offset)
	}
	if at := m.o.LeaseRenewed(); at != nil && !s.isController {
		s.leaseAge = m.o.Clock.Now().Sub(*at)
	}
	return s
}

var busMetrics = table[bus.Stats]{
	{newDesc("bus", "routes", "Established routes to the NATS servers of other nodes."), gauge,
		func(s *bus.Stats) float64 { return float64(s.Routes) }},
	{newDesc("bus", "nodes_heard", "Nodes that can be reached over the bus. Requests to other nodes use the links."), gauge,
		func(s *bus.Stats) float64 { return float64(s.Heard) }},
	{newDesc("bus", "dropped_total", "Messages dropped because a subscriber fell behind."), counter,
		func(s *bus.Stats) float64 { return float64(s.Dropped) }},
}

var messengerMetrics = table[remote.Stats]{
	{newDesc("fabric", "pending", "Requests to actors on other nodes that have no response yet."), gauge,
		func(s *remote.Stats) float64 { return float64(s.Pending) }},
	{newDesc("fabric", "pending_bytes", "Bytes of requests to other nodes that have no response yet."), gauge,
		func(s *remote.Stats) float64 { return float64(s.PendingBytes) }},
	{newDesc("fabric", "timeouts_total", "Requests to other nodes that timed out."), counter,
		func(s *remote.Stats) float64 { return float64(s.Late) }},
}

// linkMetrics are reported for each other node, as there are only few.
var linkMetrics = table[peerlink.PeerStatus]{
	{newDesc("link", "up", "1 while the link to a node is up, else 0.", "peer"), gauge,
		func(s *peerlink.PeerStatus) float64 { return boolValue(s.Up) }},
	{newDesc("link", "watched",
		"1 while the end of a node's process would be detected at once, else 0: then a killed leader is replaced only after its lease "+
			"has expired.", "peer"), gauge,
		func(s *peerlink.PeerStatus) float64 { return boolValue(s.Watched) }},
	{newDesc("link", "secured", "1 while the link to a node is up and uses TLS, else 0.", "peer"), gauge,
		func(s *peerlink.PeerStatus) float64 { return boolValue(s.Up && s.Secured) }},
	{newDesc("link", "round_trip_seconds", "Round-trip time of the last ping to a node.", "peer"), gauge,
		func(s *peerlink.PeerStatus) float64 { return s.RoundTrip.Seconds() }},
	{newDesc("link", "lost_total", "Number of times that the link to a node was lost.", "peer"), counter,
		func(s *peerlink.PeerStatus) float64 { return float64(s.Lost) }},
}

var linkRelayedDesc = newDesc("link", "relayed", "1 while there is no link to a node and another node relays the traffic to it, else 0.",
	"peer")

var linkQueuedDesc = newDesc("link", "queued_bytes", "Bytes queued for sending to a node, by lane.", "peer", "lane")

var linkSentDesc = newDesc("link", "sent_bytes_total",
	"Bytes sent to a node: replication, log files, and requests with their records. cross_rack is true if both nodes have racks, and "+
		"these differ.", "peer", "peer_rack", "cross_rack")

// linkCollector collects the metrics of the links to other nodes.
type linkCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (linkCollector) Describe(to chan<- *prometheus.Desc) {
	linkMetrics.describe(to)
	to <- linkRelayedDesc
	to <- linkQueuedDesc
	to <- linkSentDesc
}

// Collect implements prometheus.Collector.
func (c linkCollector) Collect(to chan<- prometheus.Metric) {
	if !c.m.attached.Load() {
		return
	}
	image := c.m.o.Image()
	for _, p := range c.m.parts.Links.Peers() {
		other, registered := image.Node(p.Node)
		if !registered && !p.Up && c.m.o.UpToDate() {
			continue // it was decommissioned, and has connected once more to learn that
		}
		peer := strconv.Itoa(int(p.Node))
		linkMetrics.collect(to, &p, peer)
		_, relayed := c.m.parts.Relay.Via(p.Node)
		to <- prometheus.MustNewConstMetric(linkRelayedDesc, gauge, boolValue(relayed), peer)
		if registered { // before that its rack is not known
			crosses := c.m.o.Rack != "" && other.Rack != "" && other.Rack != c.m.o.Rack
			rack := strings.ToValidUTF8(other.Rack, "?")
			to <- prometheus.MustNewConstMetric(linkSentDesc, counter, float64(p.Sent), peer, rack, strconv.FormatBool(crosses))
		}
		for lane, bytes := range p.Queued {
			to <- prometheus.MustNewConstMetric(linkQueuedDesc, gauge, float64(bytes), peer, peerlink.Lane(lane).String())
		}
	}
}
