//go:build e2e

package transactions

import (
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	accounts = "accounts"
	tokens   = "tokens"
)

// place is where a record lies.
type place struct {
	topic     string
	partition int32
	offset    int64
}

func placeOf(r *kgo.Record) place { return place{r.Topic, r.Partition, r.Offset} }

func (p place) String() string { return fmt.Sprintf("%s/%d/%d", p.topic, p.partition, p.offset) }

// entry is the value of a record: record index of size in a transaction. In accounts, amount is added to the account that
// the partition stands for. In tokens, from is the record that was consumed to write this one.
type entry struct {
	transaction string
	index, size int
	amount      int
	from        place
}

func (e entry) String() string {
	return fmt.Sprintf("%s %d %d %d %s %d %d", e.transaction, e.index, e.size, e.amount, e.from.topic, e.from.partition, e.from.offset)
}

func parse(value string) (e entry, err error) {
	_, err = fmt.Sscanf(value, "%s %d %d %d %s %d %d", &e.transaction, &e.index, &e.size, &e.amount, &e.from.topic, &e.from.partition,
		&e.from.offset)
	return e, err
}

// outcome is what the client that ended a transaction knows about it.
type outcome int

const (
	unknown outcome = iota
	committed
	aborted
)

func (o outcome) String() string { return [...]string{"unknown", "committed", "aborted"}[o] }

// transaction is what clients know about a transaction.
type transaction struct {
	outcome outcome
	// began is before its first record was sent, ended after its outcome was known.
	began, ended time.Time
	// id and number order the transactions of one transactional id.
	id     string
	number int
}

// history is everything that clients were told during a run.
type history struct {
	mu           sync.Mutex
	transactions map[string]transaction
	acked        map[place]string
	commits      map[string]int // by transactional id
	wrong        []string
}

func newHistory() *history {
	return &history{transactions: map[string]transaction{}, acked: map[place]string{}, commits: map[string]int{}}
}

// begin gives a transaction its name. Its outcome is unknown until end.
func (h *history) begin(id string) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	number := len(h.transactions)
	name := fmt.Sprintf("%s.%d", id, number)
	h.transactions[name] = transaction{id: id, number: number, began: time.Now()}
	return name
}

func (h *history) end(name string, o outcome) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t := h.transactions[name]
	t.outcome, t.ended = o, time.Now()
	h.transactions[name] = t
	if o == committed {
		h.commits[t.id]++
	}
}

// acknowledged notes where records were acknowledged, and returns the first error.
func (h *history) acknowledged(results kgo.ProduceResults) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, r := range results {
		if r.Err == nil {
			h.acked[placeOf(r.Record)] = string(r.Record.Value)
		}
	}
	return results.FirstErr()
}

// violated notes a promise that was broken during the run.
func (h *history) violated(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wrong = append(h.wrong, fmt.Sprintf(format, args...))
}

// committedBy returns how many transactions each transactional id has committed.
func (h *history) committedBy(id string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.commits[id]
}

func (h *history) outcomes() map[outcome]int {
	h.mu.Lock()
	defer h.mu.Unlock()
	counts := map[outcome]int{}
	for _, t := range h.transactions {
		counts[t.outcome]++
	}
	return counts
}
