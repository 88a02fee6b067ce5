package brokersim

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// Sometimes is a situation that runs may reach. Among all runs of a night at least one must. A situation that no run
// reaches is not tested, which shows a gap in the works or the faults. A mark is a counter, so it costs only an
// addition.
type Sometimes int

// These are all marks.
const (
	electedWhileDeposed Sometimes = iota
	electedByMajorityAlone
	electedUnderStorm
	electedWhileMoving
	ledAfterSleep
	twoLeaders
	expired
	tailReplaced
	tailLost
	tailKept
	voteLost
	resent
	unknown
	reopened
	controllerMoved
	moved
	allDown
	frameLost
	linkBroken
	diskLost
	putBack
	quarantined
	rotted
	repaired
	strayRefused
	tableCompacted
	replayed
	checkpointed
	commitLogFull
	directWriteTorn
	writeBackLost
	readRemotely
	garbageDeleted
	lateWrite
	tieredForked
	clusterCopied
	storeAdopted
	closedIdle
	awaitedOpening
	majorityLost
	wroteBesideFault
	pointTaken
	compactedInPoint
	pointExpired
	marksEnd
)

var marks = [marksEnd]string{
	electedWhileDeposed:    "elected while another still thought that it led",
	electedByMajorityAlone: "elected with a minority away",
	electedUnderStorm:      "elected while links lost frames",
	electedWhileMoving:     "elected while replicas moved",
	ledAfterSleep:          "went on as a leader after a pause, and was none",
	twoLeaders:             "two leaders of different epochs at once",
	expired:                "a leader's lease ran out",
	tailReplaced:           "the end of a log was replaced by another leader's",
	tailLost:               "a power loss took what was not synced",
	tailKept:               "a power loss kept what was not synced",
	voteLost:               "a crash took a hard state back",
	resent:                 "a batch that was sent again was acknowledged",
	unknown:                "a batch was refused with its outcome unknown",
	reopened:               "a partition failed and was opened again",
	controllerMoved:        "the controller moved",
	moved:                  "a replica came to another node",
	allDown:                "all nodes were down at once",
	frameLost:              "a frame was lost",
	linkBroken:             "a link broke",
	diskLost:               "a disk was lost",
	putBack:                "a disk was put back to an older copy",
	quarantined:            "a replica found out that it had forgotten",
	rotted:                 "a bit flipped in what was synced",
	repaired:               "a damaged file was fetched anew",
	strayRefused:           "a batch that is not sent again was refused for sure",
	tableCompacted:         "records were removed from a compacted topic",
	replayed:               "a start replayed the commit log",
	checkpointed:           "a checkpoint freed a part of the commit log",
	commitLogFull:          "files were synced because the commit log was full",
	directWriteTorn:        "a direct write failed or was interrupted",
	writeBackLost:          "a process started with the page cache of a failed sync",
	readRemotely:           "a consumer read from the bucket",
	garbageDeleted:         "an object was deleted as garbage",
	lateWrite:              "a failed write to the bucket took effect later",
	tieredForked:           "a tiered partition was forked",
	clusterCopied:          "a copy of the cluster used the same bucket",
	storeAdopted:           "an operator resumed the deletion of objects",
	closedIdle:             "an idle partition was closed",
	awaitedOpening:         "a reader waited for a closed log",
	majorityLost:           "a partition lost its majority's disks",
	wroteBesideFault:       "a write was acknowledged beside a lasting fault",
	pointTaken:             "a restore point was taken",
	compactedInPoint:       "a restore point had a compacted log",
	pointExpired:           "a restore point expired",
}

func (m Sometimes) String() string { return marks[m] }

// sometimes counts that a mark was reached.
func (c *Cluster) sometimes(m Sometimes) { c.marks[m]++ }

// Marks returns the descriptions of all marks.
func Marks() []string { return slices.Clone(marks[:]) }

// reached returns the marks that the run has reached, by description.
func (c *Cluster) reached() map[string]int {
	all := map[string]int{}
	for m, n := range c.marks {
		if n > 0 {
			all[marks[m]] = n
		}
	}
	return all
}

// markStore records what a disk's store has done. It is called once, at the end of the process or of the run.
func (d *disk) markStore() {
	if d.real == nil {
		return
	}
	c, l, stats := d.cluster, d.ledger, d.real.Stats()
	c.marks[checkpointed] += int(stats.Checkpoints)
	c.marks[commitLogFull] += int(stats.CommitFallbacks)
	c.marks[directWriteTorn] += l.tornWrites
	if l.replayed {
		c.sometimes(replayed)
	}
	l.replayed, l.tornWrites = false, 0
}

// markLeader records in which circumstances a leader was elected.
func (c *Cluster) markLeader(n *node, id msg.TopicPartition, epoch int32) {
	if epoch > 1 && id == metadataLog.partitions[0] {
		c.sometimes(controllerMoved)
	}
	if c.network.loss > 0 {
		c.sometimes(electedUnderStorm)
	}
	away := false
	for _, other := range c.nodes {
		v := c.checks.seen[other.id][id]
		away = away || other.life.dead
		if other == n || v == nil || v.State().Role != msg.Leader {
			continue
		}
		c.sometimes(electedWhileDeposed)
		if other.running() {
			c.sometimes(twoLeaders)
		}
	}
	if away {
		c.sometimes(electedByMajorityAlone)
	}
	if len(c.checks.seen[n.id][id].State().Replicas) > min(3, len(c.nodes)) {
		c.sometimes(electedWhileMoving)
	}
}

// markView records what has changed between two views.
func (c *Cluster) markView(n *node, before msg.View, s *msg.State) {
	if before == nil {
		return
	}
	was := before.State()
	if s.Idle && !was.Idle {
		c.sometimes(closedIdle)
	}
	if was.Role == msg.Leader && s.Role != msg.Leader && was.Expired(n.now()) {
		c.sometimes(expired)
		if n.life.slept {
			c.sometimes(ledAfterSleep)
		}
	}
	if !slices.Equal(was.Replicas, s.Replicas) && s.Role == msg.Leader && was.Role == msg.Leader {
		c.sometimes(moved)
	}
}
