package txn

import "github.com/troupe/troupe/actors/msg"

// Each partition registers alone, and each record of a transaction lists all its partitions. Storing the registrations one by one would
// cost the square of the partitions. So those of a wide transaction are held until the log can take their record, and are stored as one.
// That delays no answer, since their records would have waited for the append in flight, too.
//
// A held registration was valid when it came. It stays valid, because it is stored before anything else can change its transaction.

// wideTransaction is the number of partitions from which on registrations are merged. Below it, a record costs less than its request.
const wideTransaction = 16

// registration is a request with those of its partitions that the transaction lacks.
type registration struct {
	request *msg.AddToTransaction
	added   []partition
}

func (c *core) holdRegistration(t *transaction, r registration) {
	if len(t.held) == 0 {
		c.holding = append(c.holding, t)
	}
	t.held = append(t.held, r)
}

// Merge implements statelog.Merger.
func (c *core) Merge() {
	for _, t := range c.holding {
		c.storeHeld(t)
	}
	c.holding = nil
}

// storeHeld stores the held registrations of a transaction, which may be nil. If not all fit into its record, the earlier ones succeed.
func (c *core) storeHeld(t *transaction) {
	if t == nil || len(t.held) == 0 {
		return
	}
	if err := c.storeRegistrations(t, t.held...); err == nil {
		for _, r := range t.held {
			c.answer(r.request, nil)
		}
		t.held = nil
	}
	for ; len(t.held) > 0; t.held = t.held[1:] {
		c.answer(t.held[0].request, c.storeRegistrations(t, t.held[0]))
	}
}

// refuseHeld answers all held registrations with an error.
func (c *core) refuseHeld(err error) {
	for _, t := range c.holding {
		for _, r := range t.held {
			c.answer(r.request, err)
		}
		t.held = nil
	}
	c.holding = nil
}
