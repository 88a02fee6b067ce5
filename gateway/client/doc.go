// Package client is the Go client of Troupe. It publishes and reads messages over NATS (nats://), or with the same
// API over Kafka's protocol (kafka://) at any cluster that speaks it.
//
//	c, err := client.Connect(ctx, "nats://localhost:4222")
//	if err != nil {
//		return err
//	}
//	defer c.Close()
//
// # Publish
//
// A Publisher sends messages in batches, retries what fails, and is idempotent: a message is appended once, however
// often it had to be sent, and messages with the same key stay in order.
//
//	p := c.Publisher()
//	ack, err := p.Publish(ctx, client.Message{Topic: "orders", Key: []byte("alice"), Value: []byte("12 apples")})
//
// Publish waits for the acknowledgement: a majority of the replicas have the message on their disks. For throughput,
// call it from many goroutines, or use PublishAsync, which returns a Future. When a slow cluster has let the
// publisher's buffer fill up, both block until there is room.
//
// # Read
//
// A Consumer reads a topic without a group:
//
//	for m, err := range c.Consumer("orders", client.From(client.AtTime(yesterday))).Messages(ctx) {
//
// A Group is a member of a consumer group. It shares the partitions with the other members, whichever protocol they
// use, and commits its offsets:
//
//	err := c.Group("billing", []string{"orders"}, client.Concurrency(16)).Run(ctx, func(ctx context.Context, m client.Message) error {
//
// RunBatches passes a group's messages in batches. docs/build/go-sdk.md describes where a group starts, what it commits, and rebalances.
//
// # A service
//
// Wrappers of a Handler add types (serde.Topic.Handler), retries and a dead-letter topic. The package telemetry adds traces and metrics:
//
//	handle := client.DeadLetter(c, "orders.dlq", client.Retry(orders.Handler(bill)))
//	err := c.Group("billing", []string{"orders"}, client.Concurrency(16)).Run(ctx, handle)
//
// # Queues
//
// RunWorker handles messages as a worker of a share group. Any number of workers share a partition, and each message is acknowledged,
// retried or rejected on its own (docs/build/queues.md):
//
//	err := client.CreateQueue(ctx, c, "emails", client.QueueConfig{})
//	err = client.RunWorker(ctx, c, "emails", []string{"emails"}, func(ctx context.Context, job client.Job) error {
//
// # Transactions
//
// Transact reads messages as a member of a group, and publishes the results in the transaction that commits the group's
// offsets. So each message is processed exactly once, also if members, nodes or connections fail:
//
//	group := c.Group("billing", []string{"orders"})
//	err := client.Transact(ctx, group, func(ctx context.Context, tx *client.Transaction, orders []client.Message) error {
//
// A TransactionalPublisher publishes in transactions without reading. Consumers and groups see the messages of a transaction
// together, or none of them, unless their client has WithUncommittedReads.
//
// A transaction that fails has one of three errors, which say what happened to its messages: ErrAborted, ErrFenced and
// ErrOutcomeUnknown. Transact deals with them itself.
//
// # Stream processing
//
// The package streams has state, windows and joins.
//
// # Security
//
// WithTLS encrypts the connections. WithPassword, WithToken, WithDelegationToken, or the certificate in the config of
// WithTLS authenticate the client:
//
//	c, err := client.Connect(ctx, "nats://a:4222", client.WithTLS(&tls.Config{RootCAs: pool}), client.WithPassword("ann", password))
//
// If the cluster rejects the credentials or the TLS handshake, the error is ErrLogin or ErrTLS, and its text says what to do.
//
// # Test
//
// NewMemory returns a cluster in memory behind the same interfaces. The package test/sim runs instances of an application, each a
// func(context.Context, client.Client) error, against a simulated cluster in virtual time, with faults that a seed determines:
//
//	sim.Test(t, 100, func(t *testing.T, s *sim.Scenario) {
//		s.CreateTopic("orders", 4)
//		s.Publish(orders...)
//		a := s.Start("a", billing)
//		s.Start("b", billing)
//		time.Sleep(s.Between(2*time.Second, 5*time.Second))
//		a.Kill()
//		s.Await(time.Minute, allOrdersAreBilled)
//	})
//
// docs/build/testing-applications.md has the whole example.
//
// # Conditional writes
//
// PublishIf appends messages only if a partition ends at an offset, or a key was last written at one. Lookup returns the latest message of
// a key. docs/build/conditional-writes.md has an example.
//
// # Message ids
//
// PublishOnce stores a message only if its id is new, so that the relay of an outbox table can repeat a row after a crash.
//
// # Options
//
// A size, a number of messages or a timeout that is zero or negative selects the default, so that an application can
// pass on settings that were never set. Invalid or contradictory options make the first use fail with ErrOption.
//
// # Promises
//
// The package has no global state: Close ends everything that was created from a client, goroutines included. Calls
// to the cluster take a context. An error response of the cluster is returned as an *Error with Kafka's error code.
// No message is dropped silently: every Future completes, and a failure that the program has not taken from it is an error of Flush or
// Close. No message is committed before the messages that its handler has published are stored. Deleted messages are an error.
//
// # Implementation
//
// The package must not depend on the insides of a broker. Beside its own subpackages it imports only formats and pure logic that it shares
// with the broker, such as wal/record, gateway/nats/protocol and gateway/validate/rules. test/lint lists them.
//
// Reading order: client.go, publisher.go, consumer.go and group.go are what applications see. publisher_send.go,
// consumer_read.go and group_run.go implement them for all protocols, and define the interfaces that each protocol
// implements: sender, reader and, in group_session.go, groupSession. subscription*.go decide for all protocols which partitions a
// member reads, and from where. For transactions, these are transaction.go,
// transaction_publisher.go and transact.go, and transaction_sender.go has the interfaces. The implementations are nats_*.go
// for NATS, kafka_*.go for Kafka's protocol, with franz-go, and memory*.go for the cluster in memory. The package outbox
// decides what is sent to a partition, and sent again; the package order decides in which order messages are handled
// and what may be committed. worker.go has the workers of share groups; worker_run.go and worker_acks.go implement them.
// Over Kafka's protocol they use Troupe's extension (kafka_worker_tagged.go), or else a share session (kafka_worker.go).
//
// internals.go has what only Troupe's own packages use, through gateway/clientinternal.
//
// handler_adoption.go decides which messages are the results of a handler, and group_results.go holds commits back for them.
// publisher_pool.go lends senders to short-lived publishers, and publisher_scope.go tells whose failure a Flush returns. kafka_link.go and
// nats_link.go tell slow connections from dead ones, kafka_live_nodes.go turns away from frozen nodes, and nats_discovery.go finds others.
// consumer_plan.go decides for all protocols where a consumer begins and ends.
// group_buffer.go decides when a member reads, group_rounds.go keeps partitions from starving, and group_lease.go decides when a handler
// may begin. Transact is such a member, too (transact_member.go, transact_room.go), whose calls may share a transaction
// (transact_shared.go). All handlers are called by handler_calls.go, and timed by handler_watch.go. handler_interruption.go tells a
// shutdown or a rebalance from a failure of the message, and group_revocation.go gives partitions up.
//
// # Rare cases
//
// If a module selects another version of franz-go than Troupe's, a publisher may learn that a batch was rejected after it has sent a later
// message. The batch then fails as a whole instead of being split, so that the order holds. If a topic's limits are tightened between an
// append whose response was lost and its retry, the batch's messages can be stored twice.
//
// An invalid message in a transaction aborts the transaction, and with AcksNone its whole batch is lost.
//
// A member that stops waits for the results of its handlers for two thirds of WithTimeout, and one in a rebalance for SessionTimeout and
// two seconds. The partition's next owner handles the messages whose results are not stored by then.
package client
