package brokersim

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/wal/objects"
)

// streamBucket is followed by the random streams of the clients of tiered topics.
const streamBucket = 1 << 25

// bucket is an object store, which a cluster shares with its copy.
type bucket struct {
	cluster *Cluster // the original
	copy    *Cluster // or nil
	random  *rand.Rand
	objects map[string][]byte
	check   objectsKept
	points  pointsWhole
	// until is when each kind of fault ends, for a node or for all (0).
	until map[bucketFault]time.Duration
	// job is the one that runs. late counts the failed requests that will still take effect.
	job  *script
	late int
	// listed is called when a listing of all objects has arrived.
	listed func()
}

type bucketFault struct {
	kind string
	node int
}

var errBucket = errors.New("service unavailable (simulated)")

func newBucket(c *Cluster) *bucket {
	b := &bucket{cluster: c, random: c.Stream(streamBucket), objects: map[string][]byte{}, until: map[bucketFault]time.Duration{},
		listed: func() {}}
	b.check, b.points = newObjectsKept(b), pointsWhole{bucket: b, needs: map[string]map[string]bool{}}
	return b
}

func (b *bucket) keys() []string { return slices.Sorted(maps.Keys(b.objects)) }

func (b *bucket) read(key string, offset int64, into []byte) error {
	object, exists := b.objects[key]
	switch {
	case !exists:
		return objects.ErrNotFound
	case offset+int64(len(into)) > int64(len(object)):
		return objects.ErrShort
	}
	copy(into, object[offset:])
	return nil
}

// bucketClient is a process' objects.Store.
type bucketClient struct {
	*bucket
	life *life
}

// start runs a job as a coroutine, which waits in the calls of the store.
func (b bucketClient) start(job func()) {
	b.cluster.script("job", b.random, func(s *script) {
		s.wait(b.life.do)
		b.job = s
		job()
	}).background = true
}

func (b bucketClient) has(kind string) bool {
	until := max(b.until[bucketFault{kind, 0}], b.until[bucketFault{kind, int(b.life.node.id)}])
	return !b.cluster.healed && b.cluster.Now() < until
}

// request carries out a request, also if the process dies meanwhile, and waits for the response.
func (b bucketClient) request(writes bool, apply func() error) (err error) {
	s, c, travel := b.job, b.cluster, 3*time.Millisecond
	s.pause(travel)
	switch {
	case b.has("bucket-down"), b.has("bucket-cut"), b.has("bucket-errors") && s.oneIn(5):
		err = errBucket
	case writes && b.has("bucket-late") && s.oneIn(2):
		err = errBucket
		b.late++
		c.clock.AfterFunc(time.Duration(b.random.Int64N(int64(3*garbageGrace))), func() {
			b.late--
			c.sometimes(lateWrite)
			_ = apply() // writes don't fail
		})
	default:
		err = apply()
	}
	if writes && b.has("bucket-slow") {
		travel = 300 * time.Millisecond
	}
	s.pause(travel)
	s.wait(b.life.do)
	c.trace.event(c.Now(), 'o', int64(b.life.node.id), int64(len(b.objects)))
	b.job = s
	return err
}

func (b bucketClient) Put(_ context.Context, key string, parts ...[]byte) error {
	data := bytes.Join(parts, nil)
	return b.request(true, func() error {
		if !b.has("bucket-drops") || b.random.IntN(2) == 0 {
			b.check.put(b.life.node, key, data)
			b.objects[key] = data
			b.points.stored(b.life.node, key)
		}
		return nil
	})
}

func (b bucketClient) Get(_ context.Context, key string, offset int64, into []byte) error {
	return b.request(false, func() error {
		err := b.read(key, offset, into)
		if b.has("bucket-flips") && !strings.HasSuffix(key, "/marker") && b.random.IntN(3) == 0 {
			into[b.random.IntN(len(into))] ^= 1
		}
		return err
	})
}

func (b bucketClient) List(_ context.Context, prefix string, visit func(objects.Info) error) error {
	var found []objects.Info
	err := b.request(false, func() error {
		for _, key := range b.keys() {
			if strings.HasPrefix(key, prefix) && !(isClaim(key) && b.has("bucket-hides")) {
				found = append(found, objects.Info{Key: key, Size: int64(len(b.objects[key]))})
			}
		}
		return nil
	})
	for _, at := range b.random.Perm(len(found)) {
		if err := visit(found[at]); err != nil {
			return err
		}
	}
	if !isClaim(prefix) {
		b.cluster.clock.AfterFunc(0, b.listed)
	}
	return err
}

func (b bucketClient) Delete(_ context.Context, key string) error {
	b.check.deleting(b.life, key)
	return b.request(true, func() error {
		b.check.deleted(b.life.node, key)
		delete(b.objects, key)
		return nil
	})
}

func isClaim(key string) bool { return strings.Contains(key, "/claims/") }
