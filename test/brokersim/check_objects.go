package brokersim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/remote"
)

// objectsKept checks that no object that a partition needs is ever missing, replaced or taken for garbage, that others are deleted no
// sooner than the grace period allows, and that none of them remains in the end. Its keys are relative to the storage id.
type objectsKept struct {
	bucket *bucket
	prefix string
	needs  map[msg.TopicPartition]needed
	// dropped are the topics whose deletion was requested.
	dropped map[msg.TopicID]bool
	// garbage are the keys that the original has ever marked, and marks has when a collector first did since an adoption.
	garbage map[string]bool
	marks   map[markOf]time.Time
	// onlyCopies hold what a rollback has lost. They must stay until an adoption.
	onlyCopies []string
	// claims counts the original's new claims since it was copied.
	claims int
	// lost are the keys that a fault has removed, with their first offsets. localStarts are those of the replicas' last views.
	lost        map[string]int64
	localStarts map[tieredReplica]int64
}

type tieredReplica struct {
	node *node
	id   msg.TopicPartition
}

// needed is the manifest of a partition's latest leader, and the keys that it keeps alive.
type needed struct {
	epoch    int32
	manifest remote.Ref
	keys     []string
}

type markOf struct {
	key       string
	adoptions int64
}

// bystander is an object that a user has put below the storage id.
const bystander = "notes.txt"

func newObjectsKept(b *bucket) objectsKept {
	return objectsKept{bucket: b, needs: map[msg.TopicPartition]needed{}, dropped: map[msg.TopicID]bool{}, garbage: map[string]bool{},
		marks: map[markOf]time.Time{}, lost: map[string]int64{}, localStarts: map[tieredReplica]int64{}}
}

// saw is called with each partition that has published a view, in the original and in its copy.
func (k *objectsKept) saw(n *node, id msg.TopicPartition) {
	c := k.bucket.cluster
	p, here := n.partition(id)
	if !here || n.cluster != c || k.dropped[id.Topic] {
		return
	}
	s, now := p.View().State(), k.needs[id]
	k.checkLocalStart(tieredReplica{n, id}, s)
	if s.Err != nil || !s.Leads(n.id) || s.Epoch < now.epoch {
		return
	}
	if s.Tier == nil { // it has released any objects
		k.needs[id] = needed{epoch: s.Epoch}
		return
	}
	if k.prefix == "" && n.inside.Image().StorageID() != "" {
		k.usePrefix(n.inside.Image().StorageID() + "/")
	}
	if uploaded := max(s.LogStart, s.Tier.Remote.End); s.Tier.LocalStart > uploaded {
		c.violated("history", "partition %s: its files begin at offset %d, and its objects end at %d", id, s.Tier.LocalStart, uploaded)
	}
	now.epoch = s.Epoch
	if manifest := (remote.Ref{Key: s.Tier.Remote.Manifest, Size: s.Tier.Remote.ManifestSize}); manifest != now.manifest {
		now.manifest, now.keys = manifest, nil
		for key, err := range remote.Keys(k.get, manifest) {
			_, lost := k.lost[key]
			if _, exists := k.bucket.objects[k.prefix+key]; err != nil || !exists && !lost || k.garbage[key] {
				c.violated("live objects", "partition %s has committed %s: exists %v, marked as garbage %v, error %v", id, key, exists,
					k.garbage[key], err)
			}
			now.keys = append(now.keys, key)
		}
	}
	k.needs[id] = now
}

func (k *objectsKept) usePrefix(prefix string) {
	k.prefix, k.bucket.objects[prefix+bystander] = prefix, nil
}

// checkLocalStart checks that a replica drops no file of a lost object, and keeps the objects for which it has dropped files.
func (k *objectsKept) checkLocalStart(r tieredReplica, s *msg.State) {
	c := k.bucket.cluster
	before, known := k.localStarts[r]
	delete(k.localStarts, r)
	if s.Err != nil { // it may continue with another log
		return
	}
	if s.Tier == nil {
		if before > s.LogStart {
			c.violated("history", "partition %s has released its objects, and the files of node %d begin at %d", r.id, r.node.id, before)
		}
		return
	}
	k.localStarts[r] = s.Tier.LocalStart
	if !known || s.Tier.LocalStart == before {
		return
	}
	for _, key := range k.needs[r.id].keys {
		start, lost := k.lost[key]
		if _, exists := k.bucket.objects[k.prefix+key]; lost && !exists && max(before, s.LogStart) <= start && start < s.Tier.LocalStart {
			c.violated("history", "node %d has dropped the records of %s, which the bucket has lost", r.node.id, key)
		}
	}
}

func (k *objectsKept) get(key string, at, size int64) ([]byte, error) {
	data := make([]byte, size)
	return data, k.bucket.read(k.prefix+key, at, data)
}

func (k *objectsKept) isLive(key string) bool {
	for id, n := range k.needs {
		if !k.dropped[id.Topic] && slices.Contains(n.keys, key) {
			return true
		}
	}
	return key == bystander || key == "marker" || k.bucket.points.isLive(key)
}

// rolledBack lets a partition return to an earlier manifest.
func (k *objectsKept) rolledBack(id msg.TopicPartition) {
	k.onlyCopies = k.needs[id].keys
	delete(k.needs, id)
	clear(k.garbage)
}

func (k *objectsKept) put(by *node, key string, data []byte) {
	before, exists := k.bucket.objects[key]
	if exists && !bytes.Equal(before, data) {
		k.bucket.cluster.violated("live objects", "node %d has overwritten %s", by.id, key)
	}
	tokens := by.inside.Image().Collector().Claims
	if !exists && by.cluster == k.bucket.cluster && len(tokens) > 0 && strings.HasSuffix(key, tokens[len(tokens)-1]) {
		k.claims++
	}
}

// marked is called with the result of a collector's round.
func (k *objectsKept) marked(by *life, isGarbage func(string) bool) {
	c, adoptions := k.bucket.cluster, by.node.inside.Image().Collector().Adoptions
	for _, key := range k.bucket.keys() {
		key = strings.TrimPrefix(key, k.prefix)
		if !isGarbage(key) {
			continue
		}
		if _, ok := k.marks[markOf{key, adoptions}]; !ok {
			k.marks[markOf{key, adoptions}] = c.clock.Now()
		}
		if by.node.cluster != c {
			continue
		}
		k.garbage[key] = true
		if k.isLive(key) {
			c.violated("live objects", "node %d has marked %s as garbage, which is in use", by.node.id, key)
		}
	}
}

// deleting is called when a process sends a DELETE. Several controllers may have shared the wait, each by its drifting clock.
func (k *objectsKept) deleting(by *life, key string) {
	c := k.bucket.cluster
	first, marked := k.marks[markOf{strings.TrimPrefix(key, k.prefix), by.node.inside.Image().Collector().Adoptions}]
	if waited := c.clock.Now().Sub(first); marked && waited+time.Duration(c.knobs.drift*float64(waited)) < garbageGrace {
		c.violated("grace", "node %d deletes %s %v after it was marked, want %v", by.node.id, key, waited, garbageGrace)
	}
}

// deleted is called when a DELETE takes effect.
func (k *objectsKept) deleted(by *node, key string) {
	c := k.bucket.cluster
	key = strings.TrimPrefix(key, k.prefix)
	k.bucket.points.deleted(key)
	if k.isLive(key) || slices.Contains(k.onlyCopies, key) {
		c.violated("live objects", "node %d (of a copy: %v) has deleted %s, which is needed", by.id, by.cluster != c, key)
	}
	if k.garbage[key] {
		c.sometimes(garbageDeleted)
	}
}

// remains describes some garbage, or returns "". A copy that was made before the cluster had a storage id has its own keys.
func (k *objectsKept) remains() string {
	claims := 0
	for _, full := range k.bucket.keys() {
		if key, ours := strings.CutPrefix(full, k.prefix); ours && isClaim(full) {
			claims++
		} else if ours && k.prefix != "" && !k.isLive(key) && !k.bucket.points.mayRemain(key) {
			return key
		}
	}
	if claims > 2 || k.bucket.late > 0 {
		return fmt.Sprintf("%d claims, and %d writes in flight", claims, k.bucket.late)
	}
	return ""
}
