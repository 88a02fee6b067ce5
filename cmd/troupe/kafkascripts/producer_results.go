package kafkascripts

import (
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// results reports each record that fails at once, as Kafka's script does: the input may stay open for long.
type results struct {
	log     io.Writer
	pending sync.WaitGroup
	failed  atomic.Int64
}

// expect returns the promise for the record of a line.
func (r *results) expect(line int) func(*kgo.Record, error) {
	r.pending.Add(1)
	return func(record *kgo.Record, err error) {
		defer r.pending.Done()
		if err != nil {
			r.failed.Add(1)
			fmt.Fprintf(r.log, "ERROR Error when sending message to topic %s from line %d: %s\n", record.Topic, line, asException(err))
		}
	}
}

// await returns an error if any record has failed.
func (r *results) await() error {
	r.pending.Wait()
	if n := r.failed.Load(); n > 0 {
		return fmt.Errorf("%d of the records failed", n)
	}
	return nil
}
