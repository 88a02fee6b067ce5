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

	// ExactlyOnce makes it a failure if a record is processed twice. By default each must be processed at least once.
	ExactlyOnce bool
	// ReadCommitted makes it a failure if a record of an aborted transaction is processed.
	ReadCommitted bool

	// AnyOrder allows records with the same key to be processed in any order.
	AnyOrder bool
	// AllowLag is for an application that keeps its own offsets. Its group may leave processed records uncommitted, rewind, and commit a
	// partition after its handover.
	AllowLag bool
	// NoGaps is for an application that needs consecutive offsets. By default, some of the input is published in transactions, and some of
	// these are aborted. A topic with a key index takes no transactions, so it gets its input without them, and the search warns.
	NoGaps bool
	// NoFailedWrites is for an application whose writes can't fail. They are still slow at times, and hang in an outage.
	NoFailedWrites bool

	// OutageDuration is how long the store fails or hangs, the coordinator rejects requests, or responses are lost. It should exceed the
	// application's retries and timeouts, and is 100 seconds by default.
	OutageDuration time.Duration
	// ProgressTimeout is how long the application may leave all waiting records unprocessed while there is no fault. It must exceed its
	// session and transaction timeouts, and is 2 minutes by default.
	ProgressTimeout time.Duration
	// CheckRecord, if not nil, verifies the application's result for a record. It is called for each one between faults and at the end of
	// a run, and never at the same time as a function of ProcessIf. It must not wait.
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
	case a.ReadCommitted && a.NoGaps:
		return errors.New("remove ReadCommitted, which has no effect with NoGaps")
	case a.Partitions < 0:
		return fmt.Errorf("got %d Partitions, want at least 1", a.Partitions)
	case a.OutageDuration < 0:
		return fmt.Errorf("got an OutageDuration of %v, want a positive one", a.OutageDuration)
	case a.ProgressTimeout < 0:
		return fmt.Errorf("got a ProgressTimeout of %v, want a positive one", a.ProgressTimeout)
	}
	return nil
}

func (a *App) setDefaults() {
	a.Partitions, a.ProgressTimeout = cmp.Or(a.Partitions, 4), cmp.Or(a.ProgressTimeout, 2*time.Minute)
	a.OutageDuration = cmp.Or(a.OutageDuration, simulatedOutage)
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
	return withClient(s.cluster.NATSURL(), a.Run, a.ClientOptions)
}
