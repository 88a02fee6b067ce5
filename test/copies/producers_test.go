//go:build e2e

package copies

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/test/internal/franz"
)

// keys is the number of keys in a partition.
const keys = 12

// newProducer returns a client. Producer 0 has no transactions, and those with odd numbers keep their epoch (TransactionV1).
func (r *round) newProducer(number int) *kgo.Client {
	opts := []kgo.Opt{kgo.SeedBrokers(r.source.Bootstrap()...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(50 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
		kgo.RetryTimeout(5 * time.Minute)}
	if number == 0 {
		opts = append(opts, kgo.DisableIdempotentWrite(), kgo.ProduceRequestTimeout(2*time.Minute)) // a retry would write twice
	} else {
		opts = append(opts, kgo.TransactionalID(fmt.Sprint("producer", number)), kgo.TransactionTimeout(10*time.Minute))
	}
	if number%2 == 1 {
		opts = append(opts, kgo.MaxVersions(kversion.V3_9_0()))
	}
	cl, err := franz.NewClient(opts...)
	r.must(err)
	r.Cleanup(cl.Close)
	return cl
}

// produce writes until working ends.
func (r *round) produce(working context.Context, cl *kgo.Client, number int, random *rand.Rand) (err error) {
	for {
		select {
		case <-working.Done():
			return nil
		case <-r.allowed:
		}
		w := &write{producer: number}
		if number == 0 {
			err = r.send(cl, w, r.topics[random.IntN(len(r.topics))], 1, random)
			w.records[0].ProducerID, w.committed = -1, r.now()
		} else {
			err = r.transact(cl, w, random)
		}
		if err != nil {
			return fmt.Errorf("producer %d: %w", number, err)
		}
		r.add(w)
		time.Sleep(r.pace)
	}
}

// allowWrites lets the producers work during the next step.
func (r *round) allowWrites() {
	for len(r.allowed) < cap(r.allowed) {
		r.allowed <- struct{}{}
	}
}

func (r *round) transact(cl *kgo.Client, w *write, random *rand.Rand) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	target := r.topics[random.IntN(len(r.topics))]
	for range 1 + random.IntN(2) {
		if err := r.send(cl, w, target, 1+random.IntN(6), random); err != nil {
			return err
		}
		switch random.IntN(10) {
		case 0:
			time.Sleep(time.Duration(random.IntN(400)) * time.Millisecond) // others commit behind it
		case 1:
			target = r.topics[random.IntN(len(r.topics))]
		}
	}
	commit := random.IntN(5) > 0
	err := cl.EndTransaction(r.Context(), kgo.TransactionEndTry(commit))
	if commit {
		w.committed = r.now()
	}
	return err
}

func (r *round) send(cl *kgo.Client, w *write, to topic, count int, random *rand.Rand) error {
	var records []*kgo.Record
	for range count {
		record := &kgo.Record{Topic: to.name, Partition: random.Int32N(partitions), Key: fmt.Append(nil, random.IntN(keys))}
		if random.IntN(4) > 0 {
			record.Value = fmt.Append(nil, random.Uint64())
		}
		records = append(records, record)
	}
	w.records = append(w.records, records...)
	return cl.ProduceSync(r.Context(), records...).FirstErr()
}
