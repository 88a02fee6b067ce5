package streams

import "math"

// A session is two entries: the range of its key and its end, with its start in place of a timestamp and the result; and one of the first
// index, with its end and the key. The open sessions of a key don't overlap, so their ends differ.

var present = []byte{1}

func (w *windowStep[K, V, A]) addToSession(t *task, r record[K, V]) {
	encoded, ok := stateKey(t, &w.keys, &r)
	if !ok {
		return
	}
	key := string(encoded)
	s, prefix := t.states[w.spec.index], keyRange(key)
	closedBefore := w.closedUpTo(s)
	s.advance(r.time)
	start, end := r.time, r.time
	var near []windowEntry
	for entry, data := range s.scan(prefix+number(max(r.time-w.gap, closedBefore)), prefix+number(math.MaxInt64)) {
		session := windowEntry{numberAt(data, 0), numberAt(entry, len(prefix)), data}
		if session.start > r.time+w.gap {
			break
		}
		near, start, end = append(near, session), min(start, session.start), max(end, session.end)
	}
	if end < w.closedUpTo(s) {
		w.late(t, r)
		return
	}
	result, ok := w.mergeSessions(t, r.key, near)
	if ok {
		result, ok = w.aggregator.add(t, w.spec.name, &r, result, near != nil)
	}
	var data []byte
	if ok {
		data, ok = w.values.encode(t, result)
	}
	if !ok {
		return
	}
	for _, old := range near {
		s.delete(prefix+number(old.end), byEventTime.key(old.end, key))
		if !w.final && start != end { // as in Kafka Streams, also if the session keeps its bounds
			w.out.send(t, record[Windowed[K], A]{key: windowed(r.key, old.start, old.end), time: old.end, headers: r.headers,
				deleted: true})
		}
	}
	if data != nil {
		s.put(prefix+number(end), timed(start, data))
		s.putIndexed(byEventTime, byEventTime.key(end, key), present)
	}
	if !w.final {
		w.out.send(t, record[Windowed[K], A]{key: windowed(r.key, start, end), value: result, time: end, headers: r.headers,
			deleted: data == nil})
	}
}

func (w *windowStep[K, V, A]) mergeSessions(t *task, key K, sessions []windowEntry) (merged A, ok bool) {
	for n, session := range sessions {
		_, data := splitTimed(session.data)
		result, ok := w.values.decode(t, data)
		if ok && n > 0 {
			ok = t.try(w.spec.name, func() (err error) { result, err = w.aggregator.Merge(t.ctx, key, merged, result); return err })
		}
		if merged = result; !ok {
			return merged, false
		}
	}
	return merged, true
}

func (w *windowStep[K, V, A]) closeSessions(t *task, s *state) {
	s.sweep(byEventTime, w.closedUpTo(s)-1, func(end int64, key string, _ []byte) {
		entry := keyRange(key) + number(end)
		if data := s.get(entry); data != nil { // a crash without exactly-once may have left half a session
			s.put(entry, nil)
			start, result := splitTimed(data)
			w.emitFinal(t, key, start, end, timed(end, result))
		}
	})
}

func openSessions(store Store, key string) (open []windowEntry, _ error) {
	prefix := keyRange(key)
	entries, err := store.Scan(prefix, prefix+number(math.MaxInt64), math.MaxInt)
	for _, e := range entries {
		start, result := splitTimed(e.Value)
		end := numberAt(e.Key, len(prefix))
		open = append(open, windowEntry{start, end, timed(end, result)})
	}
	return open, err
}
