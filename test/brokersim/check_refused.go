package brokersim

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// refused checks that a batch is in no log if the client was told that it was not appended, and did not retry it.
type refused struct {
	cluster *Cluster
	// never holds the errors by producer id. Each of these producers has sent a single batch.
	never map[int64]error
}

// forSure reports whether an error means that nothing was appended, and not that the outcome is unknown.
func forSure(err error) bool {
	return errors.Is(err, kerr.FencedLeaderEpoch) || errors.Is(err, kerr.UnknownLeaderEpoch) ||
		strings.Contains(err.Error(), "nothing was appended")
}

// answered is called with the answer to a stray batch.
func (k *refused) answered(id msg.TopicPartition, producer int64, err error) {
	if !forSure(err) {
		return
	}
	k.cluster.sometimes(strayRefused)
	k.never[producer] = err
	if _, there := k.cluster.checks.committed.log(id).sequences[producer]; there {
		k.broken(id, producer)
	}
}

// saw is called with each batch that is shown for the first time.
func (k *refused) saw(id msg.TopicPartition, producer int64) {
	if _, not := k.never[producer]; not {
		k.broken(id, producer)
	}
}

func (k *refused) broken(id msg.TopicPartition, producer int64) {
	k.cluster.violated("refused", "partition %s has the batch of producer %d, which got the error: %v", id, producer, k.never[producer])
}
