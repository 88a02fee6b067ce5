package client

import (
	"context"
	"iter"
	"time"
)

// Consumer reads a topic without a consumer group, and commits no offsets.
type Consumer interface {
	// Messages yields messages from the consumer's start on, in order within each partition. At the end it waits for
	// more, unless UntilEnd is set. The loop ends when ctx ends, when it is left, or after an error; another call begins at
	// the start again. The end of ctx is no error, except for a deadline that cuts UntilEnd short. Partitions that are added to the topic
	// meanwhile are read from their beginning, a minute later at most, except with Partitions or UntilEnd.
	Messages(ctx context.Context) iter.Seq2[Message, error]
}

// ConsumerOption changes the configuration of a consumer.
type ConsumerOption func(*consumerConfig)

type consumerConfig struct {
	start         Start
	partitions    []int32 // nil: all
	untilEnd      bool
	onEnd         func(partition int32, end int64)
	readCommitted bool
	maxBytes      int32
	maxWait       time.Duration
	// awaitsTransactions moves the end behind the transactions that are open at first.
	awaitsTransactions bool
}

// followsNewPartitions reports whether partitions that are added later are read, too.
func (c *consumerConfig) followsNewPartitions() bool {
	return c.partitions == nil && !c.untilEnd
}

func configureConsumer(opts []ConsumerOption) consumerConfig {
	c := consumerConfig{maxBytes: 4 << 20, maxWait: 500 * time.Millisecond, onEnd: func(int32, int64) {}}
	for _, o := range opts {
		o(&c)
	}
	return c
}

// From sets where to start; Earliest by default.
func From(s Start) ConsumerOption { return func(c *consumerConfig) { c.start = s } }

// Partitions limits reading to these partitions. Others may be corrupt or without a leader.
func Partitions(p ...int32) ConsumerOption { return func(c *consumerConfig) { c.partitions = p } }

// UntilEnd ends the loop after the messages that the topic has when reading begins. With ReadCommitted, these are the ones
// before the first message of an open transaction, which is logged: see AwaitTransactions.
//
// If the context's deadline passes before the end, the loop ends with an error that is both ErrTimedOut and context.DeadlineExceeded. If a
// partition can't be read for longer than the client's timeout, and no other one advances, the loop ends with the partition's error.
func UntilEnd() ConsumerOption { return func(c *consumerConfig) { c.untilEnd = true } }

// AwaitTransactions makes UntilEnd with ReadCommitted wait for the transactions that are open when reading begins, so that the loop
// yields every message that was acknowledged before. The wait precedes the first message. If a publisher has died, it takes until the
// transaction times out.
//
// The loop then ends before the first transaction that is still open. So it has each transaction of a partition whole or not at all, unless
// transactions overlap there: as without this option, it lacks what a committed one has written behind the first message of an open one.
func AwaitTransactions() ConsumerOption {
	return func(c *consumerConfig) { c.awaitsTransactions = true }
}

// OnEndOffset sets a function that is called, before the first message, with the offset at which UntilEnd stops in each partition.
// Transaction markers and aborted messages may lie between the last message and that offset.
func OnEndOffset(f func(partition int32, end int64)) ConsumerOption {
	return func(c *consumerConfig) { c.onEnd = f }
}

// ReadCommitted leaves out messages of transactions that were aborted or are still open (Kafka's isolation level
// read_committed).
func ReadCommitted() ConsumerOption { return func(c *consumerConfig) { c.readCommitted = true } }
