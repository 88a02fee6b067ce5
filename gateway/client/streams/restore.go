package streams

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// logCopy keeps a store equal to a prefix of a changelog's partition, or of all partitions of a global table.
type logCopy struct {
	session *session
	spec    *storeSpec
	store   Store
	topic   clientinternal.TopicDetails
	cursors []*cursor
	// aliases is for a global table.
	aliases aliasIndex
}

// cursor is how much of a partition a store has. It is written with each change of the store, as the checkpoint.
type cursor struct {
	partition int32
	// next is the offset to read, and end the one that has to be reached.
	next, end int64
	// asOf is a time before which compaction has removed no tombstone that the store needs: that of a moment when the store was complete,
	// or empty.
	asOf time.Time
	// For a global table, held has the records that wait for other partitions, and rowTime the latest timestamp before them (global.go).
	held    clientinternal.Fetched
	rowTime int64
}

// usualTombstoneLife is Kafka's default of delete.retention.ms.
const usualTombstoneLife = 24 * time.Hour

// openCopy begins to read partitions into a store, up to their ends. It continues at the store's checkpoints if they can be trusted.
func (s *session) openCopy(spec *storeSpec, name string, ends map[int32]int64) (*logCopy, error) {
	store, err := s.storage.Open(name)
	if err != nil {
		return nil, fmt.Errorf("opening the store %s: %w", name, err)
	}
	c := &logCopy{session: s, spec: spec, store: store, topic: s.topics[spec.topic]}
	reason, found := "", false
	for partition, end := range ends {
		at := &cursor{partition: partition, end: end}
		c.cursors = append(c.cursors, at)
		data, err := store.Get(at.key())
		if err != nil {
			return nil, fmt.Errorf("reading the store %s: %w", name, err)
		}
		if why := c.load(at, data); why != "" {
			reason = why
		}
		found = found || data != nil
	}
	cluster, err := store.Get(tagCluster)
	if err != nil {
		return nil, fmt.Errorf("reading the store %s: %w", name, err)
	}
	if len(cluster) > 0 && string(cluster) != s.cluster { // earlier releases have stored none
		reason = "it is from another cluster, or from before a restore"
	}
	if reason == "" {
		c.assign()
		return c, c.write([]Entry{c.clusterEntry()})
	}
	if found {
		s.lossLog.Info("local state is discarded, as "+reason, "store", name)
	}
	return c, c.restart()
}

func (c *logCopy) clusterEntry() Entry { return Entry{tagCluster, []byte(c.session.cluster)} }

// checkCluster ends a session that has outlived its cluster. A restored one has the same topic ids, and other records at the same offsets.
func (s *session) checkCluster() error {
	now, err := s.app.client.Admin().Cluster(s.base)
	switch {
	case s.base.Err() != nil:
	case err != nil:
		return sendError{err}
	case now.ID != s.cluster:
		return sendError{fmt.Errorf("the cluster's id has changed from %s to %s", s.cluster, now.ID)}
	}
	return nil
}

func (at *cursor) key() string { return tagCheckpoint + number(int64(at.partition)) }

func (c *logCopy) checkpoint(at *cursor) Entry {
	return Entry{at.key(), []byte(number(at.next) + number(at.asOf.UnixMilli()) + string(c.topic.ID[:]))}
}

// load takes over a checkpoint, and returns why the store can't be continued from it, or "".
func (c *logCopy) load(at *cursor, data []byte) string {
	if len(data) < 16 {
		return "it lacks a partition"
	}
	at.next, at.asOf = numberAt(data, 0), time.UnixMilli(numberAt(data, 8))
	switch {
	case string(data[16:]) != string(c.topic.ID[:]):
		return "its topic was deleted and created again"
	case at.next > at.end:
		return "its topic has lost records"
	case c.isStale(at):
		return "it is older than delete.retention.ms, and may have missed deletions"
	}
	return ""
}

func (c *logCopy) isStale(at *cursor) bool {
	life := usualTombstoneLife.Milliseconds()
	if ms, err := strconv.ParseInt(c.topic.Configs["delete.retention.ms"], 10, 64); err == nil {
		life = ms
	}
	return at.next > 0 && at.next < at.end && c.session.now.Sub(at.asOf).Milliseconds() >= life
}

func (c *logCopy) restart() error {
	checkpoints := []Entry{c.clusterEntry()}
	for _, at := range c.cursors {
		at.next, at.asOf = 0, c.session.now
		checkpoints = append(checkpoints, c.checkpoint(at))
	}
	c.assign()
	if err := c.store.Clear(); err != nil {
		return fmt.Errorf("clearing the state of step %s: %w", c.spec.name, err)
	}
	return c.write(checkpoints)
}

func (c *logCopy) write(entries []Entry) error {
	if err := c.store.Write(entries); err != nil {
		return fmt.Errorf("writing the state of step %s: %w", c.spec.name, err)
	}
	return nil
}

func (c *logCopy) assign() {
	for _, at := range c.cursors {
		if at.next < at.end || c.spec.source == nil {
			c.session.reader.Assign(c.partitionOf(at), c.topic.ID, at.next)
		}
	}
}

func (c *logCopy) partitionOf(at *cursor) client.TopicPartition {
	return client.TopicPartition{Topic: c.topic.Name, Partition: at.partition}
}

func (c *logCopy) remaining() (offsets int64) {
	for _, at := range c.cursors {
		offsets += max(at.end-at.next, 0)
	}
	return offsets
}

// advance writes what has arrived to the store, and reports whether there was anything.
func (c *logCopy) advance() (progressed bool, _ error) {
	if c.spec.source == nil {
		return c.advanceGlobal()
	}
	for _, at := range c.cursors {
		if at.next >= at.end {
			continue
		}
		got, err := c.take(at)
		if err != nil {
			return false, err
		}
		if got.Next == at.next {
			continue
		}
		at.next = got.Next
		entries, err := entriesOf(got.Messages)
		if err == nil {
			err = c.restore(entries, c.checkpoint(at))
		}
		if err != nil {
			return false, err
		}
		progressed = true
	}
	return progressed, nil
}

// take returns the records after a cursor that have arrived.
func (c *logCopy) take(at *cursor) (clientinternal.Fetched, error) {
	got, err := c.session.reader.Take(c.partitionOf(at))
	switch {
	case err != nil:
		return got, sendError{err}
	case got.Reset && at.next > 0: // the next session finds no checkpoint
		if err := c.store.Clear(); err != nil {
			return got, fmt.Errorf("clearing the state of step %s: %w", c.spec.name, err)
		}
		return got, sendError{fmt.Errorf("%v does not have offset %d, so its local state is discarded", c.partitionOf(at), at.next)}
	case got.Reset && c.spec.source != nil:
		return got, errLostState(c.spec, at.partition)
	}
	return got, nil
}

func (c *logCopy) restore(entries []Entry, checkpoints ...Entry) error {
	if err := c.write(append(entries, checkpoints...)); err != nil {
		return err
	}
	c.session.app.report(c.session.hooks, map[Event]int64{{EventRestored, c.spec.name}: int64(len(entries))})
	return nil
}

var errForeignRecord = errors.New("it is no record of a changelog; rename the step, or reset the application")

// entriesOf copies the values, which share the memory of their batches.
func entriesOf(messages []client.Message) ([]Entry, error) {
	entries := make([]Entry, 0, len(messages)+1)
	for n := range messages {
		switch m := &messages[n]; {
		case !isStateEntry(m.Key, m.Value):
			return nil, fmt.Errorf("restoring offset %d of %s[%d]: %w", m.Offset, m.Topic, m.Partition, errForeignRecord)
		case m.Value == nil:
			entries = append(entries, Entry{Key: string(m.Key)})
		default:
			entries = append(entries, Entry{string(m.Key), append([]byte{}, m.Value...)})
		}
	}
	return entries, nil
}

// isStateEntry keeps the records of a topic that merely has a changelog's name from being taken for state.
func isStateEntry(key, value []byte) bool {
	if len(key) == 0 {
		return false
	}
	switch tag := string(key[:1]); tag {
	case tagHeader:
		return len(key) == 1
	case tagData:
		return value == nil || len(value) >= 8
	}
	return len(key) >= 9 && string(key) >= byEventTime.key(0, "") && string(key) < secondIndex.end()
}
