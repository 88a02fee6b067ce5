package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaMember is a group member whose topics are paused.
type kafkaMember struct{ *kafkaGroupSession }

// lastWithTopicNames is the last version of OffsetCommit and OffsetFetch that needs no topic ids.
const lastWithTopicNames = 9

func (b *kafkaBackend) joinWithoutReading(_ context.Context, group string, topics []string, c groupConfig,
	listener rebalanceListener) (memberSession, error) {
	m := &kafkaMember{kafkaGroupSession: b.newGroupSession(group, listener)}
	versions := versionsWithoutEpochBump()
	versions.SetMaxKeyVersion(int16(kmsg.OffsetCommit), lastWithTopicNames)
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), lastWithTopicNames)
	defer close(m.ready)
	var err error
	m.cl, err = b.newKafkaClient(append(m.options(topics, &c), kgo.MaxVersions(versions), kgo.WithHooks(&m.requestsWritten))...)
	if err != nil {
		m.cancelRequests()
		return nil, err
	}
	m.committer = m.cl
	m.cl.PauseFetchTopics(topics...)
	return m, nil
}

func (m *kafkaMember) attend(ctx context.Context) (err error) {
	for err == nil {
		err = m.poll(ctx, 1, func(polled) {})
	}
	m.inCallback(func() {}) // a running callback must not use up the time for leaving
	return err
}
