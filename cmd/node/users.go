package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// User is one of the first users of a cluster.
type User struct{ Name, Password string }

// MaxUsers is the maximum number of first users. The founding of the cluster waits until their passwords are hashed.
const MaxUsers = 100

// addUsersTimeout is how long a start waits for the controller to add the first users.
const addUsersTimeout = time.Minute

// readUsers reads the first users (Options.Users). Operators delete their file once the cluster exists, so its absence is an error
// only when the users turn out to be needed.
func (n *Node) readUsers(context.Context) error {
	if n.o.Users == nil {
		return nil
	}
	n.member.users, n.member.usersErr = n.o.Users()
	switch err := n.member.usersErr; {
	case n.member.identity.Load().IsMember():
	case errors.Is(err, fs.ErrNotExist):
		n.log.Warn().Err(err).Msg("the file of first users is missing: this node can join a cluster, but not found one")
	case err != nil:
		return fmt.Errorf("reading the first users of a new cluster: %w", err)
	}
	return nil
}

// addFirstUsers adds the first users to a cluster that was founded without any, if no Kafka client of this node could authenticate
// otherwise. If that is not possible the start fails, which halts a rolling restart before it has locked clients out of all nodes.
// Deleted users must not return with their passwords and permissions. So a cluster whose last user was deleted gets none, and neither
// does one that enforces ACLs, as earlier releases did not record that deletion.
func (n *Node) addFirstUsers(ctx context.Context) error {
	onlySASL := !slices.ContainsFunc(n.o.Kafka, func(l Listener) bool { return !n.o.protocolOf(l).SASL() })
	switch {
	case n.o.Users == nil:
	case !onlySASL || n.authority.HasLogins():
		if slices.ContainsFunc(n.member.users, func(u User) bool { return !n.image.Load().Security().HasPassword(u.Name) }) {
			n.log.Info().Msg("the cluster exists already: the file of first users adds none; use troupe user add")
		}
	case n.image.Load().LastUserWasDeleted():
		n.log.Warn().Msg("no Kafka client can authenticate: the cluster's last user was deleted, so the file of first users adds none; " +
			"start a node with a listener without SASL, and use troupe user add")
	case n.member.usersErr != nil:
		return fmt.Errorf("all Kafka listeners require SASL and the cluster has no users; reading the first ones: %w", n.member.usersErr)
	default:
		credentials := n.foundingCredentials()
		// A request changes one credential of a user. Most clients use SHA-512, so a crash in between leaves the more useful one.
		for _, m := range []msg.ScramMechanism{msg.ScramSHA512, msg.ScramSHA256} {
			if err := n.setCredentials(ctx, credentials, m); err != nil {
				return fmt.Errorf("adding the first users: %w", err)
			}
		}
		n.log.Warn().Int("users", len(n.member.users)).
			Msg("added the first users, as the cluster had none; ACLs are enforced only after troupe acl mode on")
	}
	n.startup.reachedStage.Store(int32(usersAdded))
	return nil
}

// setCredentials has the controller store the credentials of one mechanism.
func (n *Node) setCredentials(ctx context.Context, credentials []msg.ScramCredential, m msg.ScramMechanism) error {
	client, done := n.adminClient(), make(chan error, 1)
	admin.Decide(client, addUsersTimeout, func() *msg.AlterUsers {
		q := &msg.AlterUsers{}
		for _, c := range credentials {
			if c.Mechanism == m {
				q.Credentials = append(q.Credentials, &msg.AlteredCredential{Credential: c})
			}
		}
		return q
	}, func(q *msg.AlterUsers, err error) {
		for i := 0; err == nil && i < len(q.Credentials); i++ {
			err = q.Credentials[i].Err
		}
		done <- err
	})
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		client.Stop()
		return context.Cause(ctx)
	}
}

// foundingCredentials returns the credentials of the first users.
func (n *Node) foundingCredentials() []msg.ScramCredential {
	var all []msg.ScramCredential
	for _, u := range n.member.users {
		for _, m := range []msg.ScramMechanism{msg.ScramSHA256, msg.ScramSHA512} {
			c, err := auth.NewCredential(u.Name, u.Password, m)
			if err != nil {
				n.log.Error().Err(err).Msg("a user was not created: add it with troupe user add")
				continue
			}
			all = append(all, c)
		}
	}
	return all
}
