package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node/health"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/partitions"
)

// lagThreshold is how long a follower may be behind before it is counted as lagging. Kafka considers it out of sync
// after 30 s (replica.lag.time.max.ms); the metric should show the problem earlier.
const lagThreshold = 5 * time.Second

// partitionSums holds the totals of all partitions. There are no metrics per partition, as a node may have ten
// thousand; `troupe partition describe` shows a single one.
type partitionSums struct {
	health.Summary
	partitions.Stats
	judged *clusterhealth.Judgement
	// underReplicated, underMinISR, lagging, lag and lagRecords cover the partitions led by this node, as only a leader
	// knows the state of its followers.
	underReplicated, underMinISR int
	// lagging is the number of lagging followers, lag the longest time for which one has been behind, and lagRecords
	// the largest number of records that one is missing.
	lagging    int
	lag        time.Duration
	lagRecords int64
	// heldBack is the number of partitions led by this node in which read_committed consumers can't read all committed
	// records, because a transaction is open. heldBackRecords is the largest number of such records.
	heldBack        int
	heldBackRecords int64
	// lateTransactions is the number of partitions led by this node whose oldest open transaction is late.
	lateTransactions int
	// noLeader is the number of partitions in the cluster without a leader that this node knows of, moving the number of
	// those that are being reassigned.
	noLeader, moving int
	// fetching is the number of file transfers to this node.
	fetching int
	// corrupt is the number of logs with known corruption.
	corrupt int
}

var partitionMetrics = table[partitionSums]{
	{newDesc("partitions", "hosted", "Partitions with a replica on this node."), gauge,
		func(s *partitionSums) float64 { return float64(s.Hosted) }},
	{newDesc("partitions", "led", "Partitions that this node leads."), gauge, func(s *partitionSums) float64 { return float64(s.Led) }},
	{newDesc("partitions", "failed", "Partitions on this node that can't be served."), gauge,
		func(s *partitionSums) float64 { return float64(s.Failed) }},
	{newDesc("partitions", "offline_replicas", "Partitions on this node whose data directory has failed or is missing."), gauge,
		func(s *partitionSums) float64 { return float64(s.Offline) }},
	{newDesc("partitions", "log_bytes", "Total size of the log files of all partitions."), gauge,
		func(s *partitionSums) float64 { return float64(s.Size) }},
	{newDesc("partitions", "elections_total", "Leader epochs that began in the partitions of this node."), counter,
		func(s *partitionSums) float64 { return float64(s.Elections) }},
	{newDesc("partitions", "leaderships_taken_total", "Number of times that this node became the leader of a partition."), counter,
		func(s *partitionSums) float64 { return float64(s.Taken) }},
	{newDesc("replicas", "lagging", "Followers of partitions led by this node that have not been caught up for 5 s or longer."), gauge,
		func(s *partitionSums) float64 { return float64(s.lagging) }},
	{newDesc("replicas", "lag_seconds", "The longest time for which a follower of a partition led by this node has not been caught up. "+
		"For a follower that the leader has never heard from, both lags count from the election."),
		gauge,
		func(s *partitionSums) float64 { return s.lag.Seconds() }},
	{newDesc("replicas", "lag_records", "The largest lag of a follower of a partition led by this node, in records."), gauge,
		func(s *partitionSums) float64 { return float64(s.lagRecords) }},
	{newDesc("partitions", "held_back",
		"Partitions led by this node in which an open transaction holds back read_committed consumers."), gauge,
		func(s *partitionSums) float64 { return float64(s.heldBack) }},
	{newDesc("partitions", "held_back_records",
		"The largest number of records of a partition led by this node that an open transaction holds back."), gauge,
		func(s *partitionSums) float64 { return float64(s.heldBackRecords) }},
	{newDesc("partitions", "late_transactions",
		"Partitions led by this node with a transaction that has outlasted transaction.max.timeout.ms by a third, and probably hangs."),
		gauge,
		func(s *partitionSums) float64 { return float64(s.lateTransactions) }},
	{newDesc("transfers", "running", "Logs whose files are being transferred to this node."), gauge,
		func(s *partitionSums) float64 { return float64(s.fetching) }},
	{newDesc("transfers", "in_bytes_total", "Bytes of log files received from other nodes."), counter,
		func(s *partitionSums) float64 { return float64(s.FileBytesIn) }},
	{newDesc("transfers", "out_bytes_total", "Bytes of log files sent to other nodes."), counter,
		func(s *partitionSums) float64 { return float64(s.FileBytesOut) }},
	{newDesc("partitions", "corrupt", "Partitions whose logs on this node have corruption that is not repaired yet."), gauge,
		func(s *partitionSums) float64 { return float64(s.corrupt) }},
	{newDesc("partitions", "repairs_total", "Corrupt logs on this node that were repaired, or whose corrupt files have expired."), counter,
		func(s *partitionSums) float64 { return float64(s.Repairs) }},
	{newDesc("scrubber", "passes_total", "Completed passes of the scrubber, each over all logs."), counter,
		func(s *partitionSums) float64 { return float64(s.ScrubPasses) }},
	{newDesc("scrubber", "bytes_total", "Bytes of log that the scrubber has verified."), counter,
		func(s *partitionSums) float64 { return float64(s.ScrubbedBytes) }},
	{newDesc("cleaner", "passes_total", "Completed passes of the log cleaner, each over one log."), counter,
		func(s *partitionSums) float64 { return float64(s.Cleanings) }},
	{newDesc("cleaner", "failures_total", "Passes of the log cleaner that failed. The log is kept, and tried again later."), counter,
		func(s *partitionSums) float64 { return float64(s.CleaningFailures) }},
	{newDesc("cleaner", "rewritten_bytes_total", "Bytes of log that the log cleaner has rewritten."), counter,
		func(s *partitionSums) float64 { return float64(s.CleanedBytes) }},
	{newDesc("cleaner", "kept_bytes_total", "Bytes that remained of the log that the log cleaner has rewritten."), counter,
		func(s *partitionSums) float64 { return float64(s.KeptBytes) }},
	{newDesc("retention", "deleted_offsets_total",
		"Offsets that retention has deleted in partitions led by this node, including transaction markers and compacted records."), counter,
		func(s *partitionSums) float64 {
			return float64(s.ExpiredByTime + s.ExpiredBySize + s.ExpiredByOldTimestamps)
		}},
	{newDesc("retention", "deleted_by_size_offsets_total", "Those of the deleted offsets that exceeded retention.bytes only."), counter,
		func(s *partitionSums) float64 { return float64(s.ExpiredBySize) }},
	{newDesc("retention", "deleted_early_offsets_total",
		"Those of the deleted offsets that were written less than retention.ms ago, but had older timestamps."), counter,
		func(s *partitionSums) float64 { return float64(s.ExpiredByOldTimestamps) }},
	{newDesc("retention", "deleted_bytes_total", "Bytes of log that retention has deleted in partitions led by this node."), counter,
		func(s *partitionSums) float64 { return float64(s.ExpiredBytes) }},
}

// judgedMetrics compare partitions with what the metadata says should exist.
var judgedMetrics = table[partitionSums]{
	{newDesc("partitions", "under_replicated", "Partitions led by this node with replicas that are not in sync."), gauge,
		func(s *partitionSums) float64 { return float64(s.underReplicated) }},
	{newDesc("partitions", "under_min_isr",
		"Partitions led by this node with fewer in-sync replicas than min.insync.replicas: acks=all fails."), gauge,
		func(s *partitionSums) float64 { return float64(s.underMinISR) }},
	{newDesc("partitions", "offline", "Partitions of the cluster without a leader, as far as this node knows."), gauge,
		func(s *partitionSums) float64 { return float64(s.noLeader) }},
	{newDesc("partitions", "moving", "Partitions of the cluster that are being moved to other nodes."), gauge,
		func(s *partitionSums) float64 { return float64(s.moving) }},
}

var faultsDesc = newDesc("cluster", "faults",
	"Nodes, partitions or replicas of the whole cluster that have a fault, as this node sees it. `troupe cluster status` names them.",
	"cause")

// partitionCollector collects partitionMetrics and the cluster's faults, which share one walk over all partitions.
type partitionCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (partitionCollector) Describe(to chan<- *prometheus.Desc) {
	partitionMetrics.describe(to)
	judgedMetrics.describe(to)
	to <- faultsDesc
}

// Collect implements prometheus.Collector.
func (c partitionCollector) Collect(to chan<- prometheus.Metric) {
	if !c.m.attached.Load() {
		return
	}
	informed, s := c.m.o.UpToDate(), c.m.sumPartitions()
	partitionMetrics.collect(to, &s)
	if !informed { // an empty image has no faults, which must not look like health
		return
	}
	judgedMetrics.collect(to, &s)
	for _, cause := range clusterhealth.Causes() {
		to <- prometheus.MustNewConstMetric(faultsDesc, gauge, float64(s.judged.Count(cause)), string(cause))
	}
}

// sumPartitions computes the totals from the views of this node's partitions and from its judgement of the cluster.
func (m *Meter) sumPartitions() partitionSums {
	now, image := m.o.Clock.Now(), m.o.Image()
	s := partitionSums{Stats: m.parts.Host.Stats(), fetching: len(m.parts.Host.FileTransfers()), corrupt: len(m.parts.Host.Corrupt())}
	s.judged = m.parts.Health.Observe().Compare()
	s.underReplicated, s.underMinISR = s.judged.LedUnderReplicated, s.judged.LedUnderMinISR
	s.noLeader = s.judged.Count(clusterhealth.NoLeader) + s.judged.Count(clusterhealth.LostPartitions)
	s.AddIdle(m.parts.Host)
	s.lateTransactions = len(m.parts.Health.LateTransactions())
	for _, id := range m.parts.Host.Open() {
		p, ok := m.parts.Host.Partition(id)
		if !ok {
			continue
		}
		view := p.View()
		state := view.State()
		if s.Add(id, state); m.parts.Health.IsOffline(id) {
			s.Offline++
		}
		if state.ServesAsLeader(m.o.Node.ID, now) {
			s.addFollowers(view.Members(), state.LogEnd, now)
			s.addHeldBack(state)
		}
	}
	for _, t := range image.Topics() {
		for p := range t.Partitions {
			if t.Partitions[p].Target != nil {
				s.moving++
			}
		}
	}
	return s
}

// addHeldBack counts a partition that is led here if a transaction holds back its readers.
func (s *partitionSums) addHeldBack(state *msg.State) {
	if records := state.HighWatermark - state.LastStable; records > 0 {
		s.heldBack++
		s.heldBackRecords = max(s.heldBackRecords, records)
	}
}

// addFollowers adds the lag of a partition's followers. The leader is also in members, and is never behind.
func (s *partitionSums) addFollowers(members []msg.Member, end int64, now time.Time) {
	for _, m := range members {
		if m.LastCaughtUp.IsZero() || now.Sub(m.LastCaughtUp) > lagThreshold {
			s.lagging++
		}
		if m.LogEnd >= 0 {
			s.lagRecords = max(s.lagRecords, end-m.LogEnd)
		} else if m.Behind != nil {
			s.lagRecords = max(s.lagRecords, end-m.Behind.LogEnd)
		}
		if !m.LastCaughtUp.IsZero() {
			s.lag = max(s.lag, now.Sub(m.LastCaughtUp))
		} else if m.Behind != nil {
			s.lag = max(s.lag, now.Sub(m.Behind.Since))
		}
	}
}
