package controller

import (
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// minIterations and maxIterations limit the work that a login causes, as in Kafka.
const (
	minIterations = 4096
	maxIterations = 16384
)

// alterUsers decides AlterUsers. As in Kafka, a request can change one credential of a user. If it names a user twice, none
// of that user's credentials change.
func (r *round) alterUsers(q *msg.AlterUsers) {
	first := map[string]*msg.AlteredCredential{}
	for i, c := range q.Credentials {
		of := c.Credential.User
		if first[of] == nil {
			first[of] = c
			if c.Err = tooMany(i); c.Err == nil {
				c.Err = r.checkCredential(c)
			}
		} else if first[of].Err == nil {
			first[of].Err = msg.Errorf(kerr.DuplicateResource, "A user credential cannot be altered twice in the same request")
		}
	}
	tokens, hadUsers := r.image().Security().TokensByUser(), r.image().Security().HasPasswords()
	for _, c := range q.Credentials {
		of := first[c.Credential.User]
		if c == of && c.Err == nil {
			c.Err = r.changeCredential(c, tokens[c.Credential.User])
		}
		c.Err = of.Err
	}
	if hadUsers && !r.image().Security().HasPasswords() {
		r.must(metadata.SetConfig(msg.BrokerResource, "", metadata.LastUserDeleted, "true"))
	}
}

// changeCredential writes a change. With a user's last credential go its delegation tokens, in the same batch, so that they neither
// outlive the user nor return with another one of that name. They also go with a new credential that asks for it.
func (r *round) changeCredential(c *msg.AlteredCredential, tokens []msg.DelegationToken) error {
	k := c.Credential
	other := msg.ScramSHA256
	if k.Mechanism == other {
		other = msg.ScramSHA512
	}
	_, remains := r.image().Security().Credential(k.User, other)
	if deletesUser := c.Delete && !remains; !deletesUser && !c.EndTokens {
		tokens = nil
	}
	for i, t := range tokens {
		// What fits is removed, so that no number of tokens keeps a user from being deleted.
		if r.write([]metadata.Record{metadata.TokenRemoved{ID: t.ID}}, false) != nil {
			return msg.Errorf(kerr.PolicyViolation, "changing user %s: %d of its delegation tokens are left, as one request may cause %d "+
				"changes: repeat the request", k.User, len(tokens)-i, maxRequestRecords)
		}
	}
	if !c.Delete {
		return r.write([]metadata.Record{metadata.UserCredentialSet{ScramCredential: k}}, false)
	}
	return r.write([]metadata.Record{metadata.UserCredentialRemoved{User: k.User, Mechanism: k.Mechanism}}, false)
}

func (r *round) checkCredential(c *msg.AlteredCredential) error {
	k := &c.Credential
	_, exists := r.image().Security().Credential(k.User, k.Mechanism)
	switch {
	case k.User == "":
		return msg.Errorf(kerr.UnacceptableCredential, "Username must not be empty")
	case !utf8.ValidString(k.User):
		return msg.Errorf(kerr.UnacceptableCredential, "Username must be UTF-8")
	case k.Mechanism != msg.ScramSHA256 && k.Mechanism != msg.ScramSHA512:
		return msg.Errorf(kerr.UnsupportedSaslMechanism, "Unknown SCRAM mechanism")
	case c.Delete && !exists:
		return msg.Errorf(kerr.ResourceNotFound, "Attempt to delete a user credential that does not exist")
	case c.Delete:
		return nil
	case k.Iterations < minIterations:
		return msg.Errorf(kerr.UnacceptableCredential, "Too few iterations: %d, the minimum is %d", k.Iterations, minIterations)
	case k.Iterations > maxIterations:
		return msg.Errorf(kerr.UnacceptableCredential, "Too many iterations: %d, the maximum is %d", k.Iterations, maxIterations)
	}
	return nil
}
