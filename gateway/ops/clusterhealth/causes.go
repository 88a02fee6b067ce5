package clusterhealth

import (
	"slices"
	"strconv"
)

// Cause names a kind of fault, in JSON and as the label of a metric. The causes of a sickness have the names of msg.Sickness.Causes.
type Cause string

// The causes. kinds says what each means.
const (
	NodeDown            Cause = "node_down"
	NodeUnheard         Cause = "node_unheard"
	NoResponse          Cause = "no_response"
	FaultyLink          Cause = "faulty_link"
	RelayedLink         Cause = "relayed_link"
	WrongClock          Cause = "wrong_clock"
	OfflineDisk         Cause = "offline_disk"
	CorruptLog          Cause = "corrupt_log"
	FailingStore        Cause = "failing_store"
	MissingStore        Cause = "missing_store"
	LostObject          Cause = "lost_object"
	UnusableCertificate Cause = "unusable_certificate"
	MissingRoute        Cause = "missing_route"
	BlockedRoute        Cause = "blocked_route"
	FailingLogOutput    Cause = "failing_log_output"
	UnusableProvider    Cause = "unusable_provider"
	Overloaded          Cause = "overloaded"
	NoController        Cause = "no_controller"
	ClockUnconfirmed    Cause = "clock_unconfirmed"
	LostPartitions      Cause = "lost_partitions"
	NoLeader            Cause = "no_leader"
	UnderMinISR         Cause = "under_min_isr"
	OutOfSync           Cause = "out_of_sync"
	MetadataOutOfSync   Cause = "metadata_out_of_sync"
)

// The severities. A problem endangers records or availability. With a warning, clients are served.
const (
	Problem = "problem"
	Warning = "warning"
)

// kind is what all faults with one cause share. entry.placeholders fills in the braces.
type kind struct {
	cause           Cause
	severity, check string
	// blocks is Fault.BlocksRestart. For the causes about partitions and for FaultyLink, it depends on the layout.
	blocks       bool
	text, remedy string
}

const (
	isSick   = " is sick: "
	sickNode = "node {node}" + isSick
)

// kinds has causes before their effects. An unusable certificate is first, since the other remedies may restart its node.
var kinds = []kind{
	{UnusableCertificate, Problem, "certificates", true, "node {node} would not start again with its certificate files",
		"correct the certificate, its key and the CA, which needs no restart; the node's log has the error"},
	{"broken_network", Problem, "nodes", true, sickNode + "its links to the other nodes are slow or keep breaking",
		"check the latency, packet loss and MTU of its network"},
	{NodeDown, Problem, "nodes", true, "node {node} is down or cut off",
		"start it, or check its network; if it is gone for good, see docs/recover/failures.md#a-lost-node"},
	{NodeUnheard, Warning, "nodes", true, "node {node} does not report its health", "check whether its process hangs"},
	{FaultyLink, Warning, "nodes", false, "node {node} has a link to another node that is slow or keeps breaking",
		"check the latency, packet loss and MTU between the nodes that report this"},
	{RelayedLink, Warning, "nodes", true, "node {node} has no link to {peers}, so another node has to relay their traffic",
		"check the route and the firewall between their peer ports, and --peer-advertise"},
	{NoResponse, Problem, "nodes", false, "node {node} does not respond to this client",
		"if it runs, check the network and --kafka-advertise"},
	{WrongClock, Problem, "clocks", false, sickNode + "its clock is far from the majority's", "synchronize it"},
	{"full_disk", Problem, "disks", true, sickNode + "a disk is full",
		"free some space, or shorten the retention of large topics; a compacted topic shrinks only by compaction, and the doctor " +
			"warns if that can't run"},
	{"slow_disk", Problem, "disks", true, sickNode + "a disk is slow or hangs", "check the device"},
	{OfflineDisk, Problem, "disks", false, "node {node}: a data directory is offline, with its replicas",
		"check the disk, then start the node again"},
	{CorruptLog, Problem, "disks", false, "node {node} has a corrupt log that no replica has repaired yet",
		"run `troupe log verify` there"},
	{MissingStore, Problem, "disks", false, "node {node} has replicas of tiered topics, but no object store",
		"restart it with the --object-store of the other nodes"},
	{"no_object_store", Problem, "disks", false, sickNode + "it can't reach the object store, while other nodes can",
		"check its network, and its --object-store and credentials"},
	{FailingStore, Problem, "disks", false, "node {node} can't use the object store",
		"check the store, and the node's network and credentials; its log has the error"},
	{LostObject, Problem, "disks", false, "node {node} leads tiered partitions whose objects are corrupt or missing",
		"`troupe cluster doctor` names them; see docs/deploy/tiered-storage.md#an-object-is-corrupt-or-missing"},
	{MissingRoute, Problem, "routes", false, "node {node} lacks a NATS route, so its NATS clients can't reach all partitions",
		"open the port of --nats-routes between the nodes, and check --nats-routes-advertise"},
	{BlockedRoute, Warning, "routes", false, "node {node} bypasses a blocked NATS route through the peer listener",
		"open the port of --nats-routes between the nodes, and check --nats-routes-advertise"},
	{FailingLogOutput, Warning, "nodes", false, "node {node} can't write its log to standard error, so audit lines are late or lost",
		"check the program that reads the log, or free space on the log's disk; if that program has exited, restart the node"},
	// Only a warning: the provider is outside the cluster, and its outage must not fail the scripts that run the doctor.
	{UnusableProvider, Warning, "security", false,
		"node {node} can't fetch the keys of the identity provider, so tokens or single sign-on may be rejected",
		"check the provider, sasl.oauthbearer.jwks.endpoint.url and --openid-issuer; for a private CA, restart the node with that " +
			"CA's PEM file in the variable SSL_CERT_FILE; the node's log has the error"},
	{Overloaded, Warning, "limits", false, "node {node} has been overloaded for more than a minute, so requests queue for its processors",
		"limit the busiest clients of `troupe top --once`, or add processors or nodes; see " +
			"docs/operate/troubleshooting.md#a-node-is-overloaded"},
	{NoController, Problem, "nodes", true, "no leader of the metadata log responds",
		"start the nodes that are down; if they are lost, see `troupe cluster recover --help`"},
	{ClockUnconfirmed, Problem, "clocks", false,
		"node {node} deletes nothing by age and delivers no delayed records, as no majority agrees on the time",
		"synchronize the clocks, or start the nodes that are down"},
	{LostPartitions, Problem, "replication", false, "all replicas are lost in {topics}",
		"if their disks can't return, give up their records with `troupe partition recover --lost --unsafe{include}`"},
	{NoLeader, Problem, "replication", false, "partitions without a leader in {topics}",
		"start the nodes with their replicas; see docs/recover/failures.md#a-partition-has-lost-its-quorum"},
	{UnderMinISR, Problem, "replication", false, "the ISR is below min.insync.replicas, so acks=all is rejected, in {topics}",
		"bring the missing replicas back; {describe} shows them"},
	{OutOfSync, Warning, "replication", false, "node {node} has replicas out of sync in {topics}",
		"they catch up once the node is healthy; {describe} shows the lag and its cause"},
	{MetadataOutOfSync, Warning, "replication", false, "the replica of the metadata log on node {node} is not in sync",
		"it catches up once the node is healthy"},
}

// Causes returns those that Observer.Compare can find. NoResponse is not one of them, as only a client sees it.
func Causes() (all []Cause) {
	for _, k := range kinds {
		if k.cause != NoResponse {
			all = append(all, k.cause)
		}
	}
	return all
}

func (c Cause) rank() int { return slices.IndexFunc(kinds, func(k kind) bool { return k.cause == c }) }

// kind takes an unknown cause for a sickness that a later release reports.
func (c Cause) kind() kind {
	if i := c.rank(); i >= 0 {
		return kinds[i]
	}
	return kind{c, Problem, "nodes", false, sickNode + strconv.Quote(string(c)), "see its log"}
}

// Check returns the name of the doctor's check that reports the cause.
func (c Cause) Check() string { return c.kind().check }
