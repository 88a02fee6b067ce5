package server

import (
	"errors"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus"
)

// internals are private fields of a NATS server's client. The server's own list of connections would not do: it lacks those that have
// closed, and pings clients, which a throttled one can't respond to in time.
type internals struct {
	client server.ClientAuthentication
	// mu guards the other fields, except for the atomic inMessages and inBytes.
	mu                            *sync.RWMutex
	options                       *server.ClientOpts
	inMessages, inBytes, outBytes *int64
	subscriptions                 reflect.Value // map[string]*subscription
	subject                       int           // the index of that field in a subscription
}

// internalsOf returns nil if this version of the server lacks one of the fields.
func internalsOf(c server.ClientAuthentication) *internals {
	in := &internals{client: c, options: c.GetOpts(), subscriptions: reflect.ValueOf(c).Elem().FieldByName("subs")}
	var errs [4]error
	in.mu, errs[0] = bus.PrivateField[sync.RWMutex](c, "mu")
	in.inMessages, errs[1] = bus.PrivateField[int64](c, "stats", "inMsgs")
	in.inBytes, errs[2] = bus.PrivateField[int64](c, "stats", "inBytes")
	in.outBytes, errs[3] = bus.PrivateField[int64](c, "stats", "outBytes")
	if errors.Join(errs[:]...) != nil || in.subscriptions.Kind() != reflect.Map ||
		in.subscriptions.Type().Elem().Kind() != reflect.Pointer {
		return nil
	}
	subject, found := in.subscriptions.Type().Elem().Elem().FieldByName("subject")
	if !found || subject.Type != reflect.TypeFor[[]byte]() {
		return nil
	}
	in.subject = subject.Index[0]
	return in
}

// registerFullAccount returns an account that allows no connection. The server tells a client so, and closes its connection.
func registerFullAccount(s *server.Server) (*server.Account, error) {
	account, _ := s.LookupOrRegisterAccount("$FULL")
	limit, err := bus.PrivateField[int32](account, "limits", "mconns")
	if err != nil {
		return nil, err
	}
	*limit = 0
	return account, nil
}

// totals count since a client has connected.
type totals struct{ inMessages, inBytes, outBytes int64 }

func (in *internals) totals() totals {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return totals{atomic.LoadInt64(in.inMessages), atomic.LoadInt64(in.inBytes), *in.outBytes}
}

func (in *internals) names() (name, library, version string) {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.options.Name, in.options.Lang, in.options.Version
}

func (in *internals) countSubscriptions() int {
	in.mu.RLock()
	defer in.mu.RUnlock()
	return in.subscriptions.Len()
}

// subjects calls f for at most limit subscriptions.
func (in *internals) subjects(limit int, f func(subject []byte)) {
	in.mu.RLock()
	defer in.mu.RUnlock()
	for all := in.subscriptions.MapRange(); limit > 0 && all.Next(); limit-- {
		f(all.Value().Elem().Field(in.subject).Bytes())
	}
}
