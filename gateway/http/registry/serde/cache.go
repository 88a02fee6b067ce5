package serde

import (
	"container/list"
	"errors"
	"fmt"
	"net/http"
	"sync"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// maxCached bounds the memory of the parsed schemas, in bytes. A schema that is larger is kept alone.
const maxCached = 48 << 20

// errorBytes is the size of an entry for a schema that can't be parsed.
const errorBytes = 2 << 10

// cache has the schemas that were used last. The zero value is empty.
type cache struct {
	mu    sync.Mutex
	byID  map[key]*list.Element
	used  list.List // of entry, the latest first
	bytes int
}

type key struct {
	topic   msg.TopicID
	context string
	id      int
}

type entry struct {
	key
	size  int
	codec *schemajson.Codec
	err   error
}

// get returns what converts the values of a schema, and charges for it, since it may leave the cache while it is used. A request that
// does not find it parses it, and does not wait for another: that one may be waiting for the memory that this one holds.
func (c *cache) get(f *registry.Found, m *registry.Memory) (*schemajson.Codec, error) {
	k, before := key{f.Topic, f.Context, f.ID}, m.Used()
	if err := m.Charge(c.find(k).size); err != nil {
		return nil, err
	}
	if e := c.find(k); e.size > 0 {
		return e.codec, e.err
	}
	m.ReleaseTo(before)
	codec, err := f.Codec(m)
	e := entry{key: k, size: m.Used() - before, codec: codec}
	if known := new(registry.Error); errors.As(err, &known) {
		if known.Status() >= http.StatusInternalServerError {
			return nil, err
		}
		e = entry{key: k, size: errorBytes + len(known.Message), err: known}
	} else if err != nil {
		e = entry{key: k, size: errorBytes, err: fmt.Errorf("%.1000v", err)} // the parser's error can hold the whole schema
	}
	c.put(e)
	return e.codec, e.err
}

// find returns the entry of a schema, or one of size 0.
func (c *cache) find(k key) entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.byID[k]
	if at == nil {
		return entry{}
	}
	c.used.MoveToFront(at)
	return at.Value.(entry)
}

// put adds an entry, and removes others.
func (c *cache) put(e entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byID[e.key] != nil {
		return
	}
	if c.byID == nil {
		c.byID = map[key]*list.Element{}
	}
	c.byID[e.key] = c.used.PushFront(e)
	for c.bytes += e.size; c.bytes > maxCached && c.used.Len() > 1; {
		old := c.used.Remove(c.used.Back()).(entry)
		delete(c.byID, old.key)
		c.bytes -= old.size
	}
}
