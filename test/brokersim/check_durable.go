package brokersim

import "github.com/troupe/troupe/wal"

// These check the product's store, on each disk with real files. The other checkers see only what a whole cluster loses, and replication
// hides most of what one disk does.

// checkKept checks that a log that was just opened has all entries that Sync has reported as durable before a crash.
func (l *realLog) checkKept() {
	d := l.disk
	want := d.promised[l.name]
	d.promised[l.name] = l.LastIndex()
	if len(d.cluster.rotten) > 0 {
		delete(d.promised, l.name)
		return
	}
	if want > 0 && len(l.Damage()) > 0 {
		err := &wal.DamagedError{Damage: l.Damage()[0]}
		d.cluster.violated("durable", "%s: log %s is corrupt after a crash: %v", d.directory, l.name, err)
	} else if l.LastIndex() < want {
		d.cluster.violated("durable", "%s: log %s ends at entry %d, and was synced up to %d", d.directory, l.name, l.LastIndex(), want)
	}
}

// checkResponse checks that the responses to Sync come in the order of the requests, and records what a successful one promises.
func (l *realLog) checkResponse(request int, index uint64, err error) {
	l.responses++
	if request != l.responses && !l.disk.broken || request > l.responses && err == nil { // a failed store rejects requests at once
		l.disk.cluster.violated("durable", "%s: log %s: sync %d is answered before sync %d", l.disk.directory, l.name, request, l.responses)
	}
	if _, open := l.disk.promised[l.name]; open && err == nil && !l.closed {
		l.disk.promised[l.name] = index
	}
}

// Close implements partitions.Log. The log's owner may then replace its files.
func (l *realLog) Close() error {
	l.closed = true
	delete(l.disk.promised, l.name)
	return l.Log.Close()
}
