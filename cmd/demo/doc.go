// Package demo is the workload of `troupe local --demo`: a small shop with two healthy consumer groups, two that need attention,
// and a queue.
//
//	producer ── 10/s ──▶ orders (Avro) ──▶ shipping    keeps up
//	                                   ├─▶ analytics   reads 5 records/s, so its lag grows
//	                                   └─▶ revenue     a stream processing application (package revenue)
//	producer ──  2/s ──▶ payments      ──▶ billing     read_committed, and waits for the transaction
//	refunds, a transaction that is never committed ──▲
//	producer ──  2/s ──▶ emails        ──▶ mailer      a share group that retries some, and gives up others ──▶ dlq.emails
//
// When the transaction times out or is aborted, billing catches up, and the next one begins within about a second. These topics have a
// retention by size. The workload uses only Kafka's protocol and the schema registry, and retries whatever fails.
package demo
