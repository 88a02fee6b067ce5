package client

import "context"

// natsMember is a group member that only sends heartbeats.
type natsMember struct{ *natsGroupSession }

func (b *natsBackend) joinWithoutReading(ctx context.Context, group string, topics []string, c groupConfig,
	listener rebalanceListener) (memberSession, error) {
	session, err := b.joinGroup(ctx, group, topics, c, listener)
	if err != nil {
		return nil, err
	}
	return natsMember{session.(*natsGroupSession)}, nil
}

func (m natsMember) attend(ctx context.Context) error { return m.poll(ctx, 0, nil) }
