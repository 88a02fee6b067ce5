package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// App describes an application to Search. It needs Topic, and either Run or RunRaw.
type App struct {
	// Topic is the topic that the application reads, from its beginning. Search creates it with Partitions partitions, 4 by default.
	Topic      string
	Partitions int
	// Record returns the input record with the number n, from 0 on, and the unique id by which the application reports it. An empty id
	// means that the application skips the record, and an empty topic stands for Topic. By default, the id and the value are n in
	// decimal digits, and there are 12 keys. Calls do not overlap, but instances run meanwhile.
	Record func(n int) (id string, m client.Message)

	// Run runs an instance until its context ends, as for Scenario.Start. An instance that returns an error is restarted.
	Run func(ctx context.Context, c client.Client) error
	// Kafka connects the client of Run over Kafka's protocol instead of NATS, which needs go test -tags synctests.
	Kafka bool
	// ClientOptions configure the client of Run.
	ClientOptions []client.Option
	// RunRaw is Run for an application that creates its own clients, as for Scenario.StartRaw. See Endpoint.FranzOptions.
	RunRaw func(ctx context.Context, e Endpoint) error

	// Output is for an application that publishes its results instead of calling Process. Search creates this topic, and counts a record
	// as processed whenever a read_committed consumer finds its id there.
	Output string
	// OutputID returns the id of the record that a result stands for, or "" for none. By default it is the result's value.
	OutputID func(result client.Message) string
	// OutputIDs replaces OutputID for results that stand for several records.
	OutputIDs func(result client.Message) []string
	// DeadLetters are topics for the records that the application gives up on. Search creates them, and counts a record that it finds
	// there as processed, in any order. It applies OutputID or OutputIDs to each topic concurrently.
	DeadLetters []string

	// WriteFaults adds faults to each seed in which a write is slow, or in which Process returns ErrWriteFailed. With Output, publishing is
	// slow instead, while commits are not.
	WriteFaults bool
	// Gaps publishes some of the input in transactions, and aborts some of these, so that offsets are not consecutive. The application may
	// process aborted records, unless ReadCommitted is set. A topic with a key index takes no transactions, so it gets its input without
	// them, and the search warns.
	Gaps          bool
	ReadCommitted bool

	// CheckLag makes it a failure if the group has not committed all processed records before the faults, and at the end of a run.
	CheckLag bool
	// Strict adds a large backlog to each seed, and turns warnings into failures: that a running instance stays out of its group, and with
	// CheckLag, that a commit moves back or follows the handover of its partition, or that a new owner reads committed records.
	Strict bool
	// Outages implies Strict. It adds faults that last: the store fails or hangs, the coordinator rejects requests, and responses are lost.
	// It also gives every verdict between any two faults, and fails the test if Process or Work gets a context of no instance. Unlike the
	// other options, it may find more with each release.
	Outages bool
	// OutageDuration is how long each outage lasts, 100 seconds by default. It should exceed the application's retries and timeouts.
	OutageDuration time.Duration
	// ExactlyOnce makes it a failure if a record is processed twice. By default each must be processed at least once.
	ExactlyOnce bool
	// AnyOrder allows records with the same key to be processed in any order.
	AnyOrder bool
	// ProgressTimeout is how long the application may leave all waiting records unprocessed while there is no fault. It must exceed its
	// session and transaction timeouts, and is 2 minutes by default.
	ProgressTimeout time.Duration
	// CheckRecord, if not nil, verifies the application's result for a record. It is called for each one at the end of a run, with Outages
	// also between faults, and never at the same time as a function of ProcessIf. It must not wait.
	CheckRecord func(id string) error
}

func (a *App) validate() error {
	switch {
	case a.Topic == "":
		return errors.New("set Topic to the topic that the application reads")
	case (a.Run == nil) == (a.RunRaw == nil):
		return errors.New("set either Run or RunRaw")
	case a.RunRaw != nil && (a.Kafka || len(a.ClientOptions) > 0):
		return errors.New("remove Kafka and ClientOptions, which have no effect on RunRaw")
	case a.Output == a.Topic, len(a.resultTopics()) == 0 && (a.OutputID != nil || a.OutputIDs != nil):
		return fmt.Errorf("got Output %q, want the topic of the results, which is not Topic", a.Output)
	case a.OutputID != nil && a.OutputIDs != nil:
		return errors.New("set either OutputID or OutputIDs")
	case slices.Contains(a.DeadLetters, a.Topic), slices.Contains(a.DeadLetters, a.Output):
		return fmt.Errorf("got DeadLetters %q, want other topics than Topic and Output", a.DeadLetters)
	case a.ReadCommitted && !a.Gaps:
		return errors.New("set Gaps, without which ReadCommitted has no effect")
	case a.Partitions < 0:
		return fmt.Errorf("got %d Partitions, want at least 1", a.Partitions)
	case a.OutageDuration < 0:
		return fmt.Errorf("got an OutageDuration of %v, want a positive one", a.OutageDuration)
	case a.OutageDuration > 0 && !a.Outages:
		return errors.New("set Outages, without which OutageDuration has no effect")
	case a.ProgressTimeout < 0:
		return fmt.Errorf("got a ProgressTimeout of %v, want a positive one", a.ProgressTimeout)
	}
	return nil
}

func (a *App) setDefaults() {
	a.Partitions, a.ProgressTimeout = cmp.Or(a.Partitions, 4), cmp.Or(a.ProgressTimeout, 2*time.Minute)
	a.Strict, a.OutageDuration = a.Strict || a.Outages, cmp.Or(a.OutageDuration, simulatedOutage)
	if a.Record == nil {
		a.Record = func(n int) (string, client.Message) {
			id := strconv.Itoa(n)
			return id, client.Message{Key: []byte(defaultKey(n)), Value: []byte(id)}
		}
	}
	if a.OutputID == nil {
		a.OutputID = func(result client.Message) string { return string(result.Value) }
	}
}

const defaultKeys = 12

// defaultKey gives neighbours the same key, so that even two workers can reorder them.
func defaultKey(n int) string { return fmt.Sprint("key-", n/2%defaultKeys) }

func (a *App) main(s *Scenario) instanceMain {
	switch {
	case a.RunRaw != nil:
		return withEndpoint(a.RunRaw)
	case a.Kafka:
		return withClient(s.kafkaURL(), a.Run, a.ClientOptions)
	}
	return withClient(s.cluster.natsURL(), a.Run, a.ClientOptions)
}
