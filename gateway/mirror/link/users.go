package link

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// userStore implements importer.UserStore. Kafka's protocol can set a password, but not its hash.
type userStore struct{ manager *Manager }

func (s userStore) Credentials() []msg.ScramCredential {
	return s.manager.image().Security().Credentials()
}

func (s userStore) Alter(changes []msg.AlteredCredential) error {
	q, err := admin.Await(s.manager.o.Admin, requestTimeout, func() *msg.AlterUsers {
		q := &msg.AlterUsers{}
		for _, change := range changes {
			q.Credentials = append(q.Credentials, &change)
		}
		return q
	})
	for n := 0; err == nil && n < len(q.Credentials); n++ {
		if c := q.Credentials[n]; c.Err != nil && !errors.Is(c.Err, kerr.ResourceNotFound) {
			err = fmt.Errorf("user %q: %w", c.Credential.User, c.Err)
		}
	}
	return err
}
