package client

import "context"

// leaver is a session that can leave its group.
type leaver interface {
	leave(ctx context.Context) error
}

// lateLeaver is a session whose leave can fail.
type lateLeaver interface {
	// leaveAgain only sends the request. It returns nil if the group does not have the member, or is to keep it.
	leaveAgain(ctx context.Context) error
}

// leave leaves a group. If the cluster can't be reached, it goes on trying in the background until the client is closed: a coordinator that
// returns gives each member a whole new session, and the next member of this client would wait that long for the partitions.
func (c *client) leave(ctx context.Context, session leaver) error {
	err := session.leave(ctx)
	late, ok := session.(lateLeaver)
	if !ok || !repeatable(err) {
		return err
	}
	background, done, closed := c.startLoop(context.Background())
	if closed != nil {
		return err
	}
	go func() {
		defer done()
		for c.cfg.sleep(background, metadataMinAge) == nil {
			attempt, cancel := c.cfg.withTimeout(background)
			err := late.leaveAgain(attempt)
			cancel()
			if !repeatable(err) {
				return
			}
		}
	}()
	return err
}
