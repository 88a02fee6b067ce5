package serde

import (
	"errors"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

const (
	// unknownTime is how long an id stays unknown without another look. Bytes that only look like a schema's id would otherwise cost a
	// request to the leader of the registry's topic for each record.
	unknownTime = time.Second
	maxUnknown  = 10_000
)

// lookup is an id, and the subject that may select its context.
type lookup struct {
	schemaid.ID
	subject string
}

// unknown has the ids that were not found a moment ago. The zero value is empty.
type unknown struct {
	mu    sync.Mutex
	byID  map[lookup]error
	until time.Time
}

func (u *unknown) get(id lookup) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.until.Before(clock.System().Now()) {
		u.byID = nil
	}
	return u.byID[id]
}

// put keeps an error, unless it is about the client's rights.
func (u *unknown) put(id lookup, err error) {
	if e := new(registry.Error); !errors.As(err, &e) || e.Forbids() {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.byID) >= maxUnknown {
		return
	}
	if u.byID == nil {
		u.byID, u.until = map[lookup]error{}, clock.System().Now().Add(unknownTime)
	}
	u.byID[id] = err
}
