package controller

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// alterTokens decides AlterTokens (KIP-48).
func (r *round) alterTokens(q *msg.AlterTokens) {
	var err error
	switch {
	case q.Issue != nil:
		err = r.issueToken(q)
	case q.Change != nil:
		err = r.changeToken(q)
	default:
		err = msg.Errorf(kerr.InvalidRequest, "a request for delegation tokens names none")
	}
	if err != nil {
		r.refuse(q, err)
	}
}

func (r *round) issueToken(q *msg.AlterTokens) error {
	id, err := r.drawTopicID()
	if err != nil {
		return err
	}
	now := r.now()
	q.Token = msg.DelegationToken{ID: id.String(), Owner: q.Issue.Owner, Requester: q.Issue.Requester, Renewers: q.Issue.Renewers,
		Issued: now, Groups: q.Issue.Groups}
	q.Token.MaxExpires = now.Add(atMost(q.Issue.MaxLifetimeMillis, r.milliseconds("delegation.token.max.lifetime.ms")))
	q.Token.Expires = clock.Earlier(q.Token.MaxExpires, now.Add(r.milliseconds("delegation.token.expiry.time.ms")))
	if err := r.checkRoomFor(&q.Token); err != nil {
		return err
	}
	return r.write([]metadata.Record{metadata.TokenIssued{DelegationToken: q.Token}}, false)
}

// maxTokenBytes limits the delegation tokens that one principal has requested. Every node keeps them in memory, and requesting one
// needs no permission. That is about 14,000 with ordinary names.
const maxTokenBytes = 4 << 20

// checkRoomFor applies maxTokenBytes to a new token. The sessions of browsers share their requester, so they count for their owner.
func (r *round) checkRoomFor(token *msg.DelegationToken) error {
	size := sizeOfToken(token)
	for t := range r.image().Security().UnsortedTokens() {
		if t.Requester == token.Requester && (t.Owner == token.Owner || !token.OfBrowser()) {
			size += sizeOfToken(&t)
		}
	}
	if size > maxTokenBytes {
		return msg.Errorf(kerr.PolicyViolation, "issuing a delegation token: those that %.255s has requested would take %d bytes, and the "+
			"limit is %d; end unused ones with troupe token end", token.Requester, size, maxTokenBytes)
	}
	return nil
}

// sizeOfToken returns about the memory of a token.
func sizeOfToken(t *msg.DelegationToken) int {
	n := 256 + len(t.Owner) + len(t.Requester) + len(t.Groups)
	for _, name := range t.Renewers {
		n += 16 + len(name)
	}
	return n
}

func (r *round) changeToken(q *msg.AlterTokens) error {
	c, now := q.Change, r.now()
	t, ok := r.image().Security().Token(c.ID)
	switch {
	case !ok:
		return msg.Errorf(kerr.DelegationTokenNotFound, "there is no delegation token %s", c.ID)
	case t.Expires.Before(now):
		return msg.Errorf(kerr.DelegationTokenExpired, "delegation token %s expired at %s", c.ID, t.Expires.Format(time.RFC3339))
	case t.Owner != c.By && !slices.Contains(t.Renewers, c.By):
		return msg.Errorf(kerr.DelegationTokenOwnerMismatch, "delegation token %s can't be changed by %s", c.ID, c.By)
	}
	var change metadata.Record
	switch period := c.PeriodMillis; {
	case c.Expire && period < 0:
		t.Expires = now
		change = metadata.TokenRemoved{ID: t.ID}
	case c.Expire:
		t.Expires = now
		if period > 0 {
			t.Expires = clock.Earlier(t.MaxExpires, now.Add(atMost(period, maxTokenLifetime)))
		}
		change = metadata.TokenRenewed{ID: t.ID, Expires: t.Expires}
	default:
		t.Expires = clock.Earlier(t.MaxExpires, now.Add(atMost(period, r.milliseconds("delegation.token.expiry.time.ms"))))
		change = metadata.TokenRenewed{ID: t.ID, Expires: t.Expires}
	}
	q.Token = t
	return r.write([]metadata.Record{change}, false)
}

// now is the time of the round in a form that the metadata log keeps.
func (r *round) now() time.Time { return time.UnixMilli(r.core.now.UnixMilli()).UTC() }

// milliseconds returns a config of this node that is a duration.
func (r *round) milliseconds(key string) time.Duration {
	ms, _ := strconv.ParseInt(r.brokerValues()[key], 10, 64) // the node was started with it, so it was checked
	return atMost(ms, maxTokenLifetime)
}

// maxTokenLifetime keeps durations and dates within what can be stored.
const maxTokenLifetime = 100 * 365 * 24 * time.Hour

// atMost returns a number of milliseconds, or limit if that is less or the number is not positive.
func atMost(ms int64, limit time.Duration) time.Duration {
	if ms <= 0 || ms > limit.Milliseconds() {
		return limit
	}
	return time.Duration(ms) * time.Millisecond
}

// tokenCheckInterval is how often expired tokens are removed.
const tokenCheckInterval = time.Minute

// removeExpiredTokens removes the delegation tokens that nobody can use or renew any more.
func (c *core) removeExpiredTokens(r *round) {
	if c.now.Sub(c.tokensCheckedAt) < tokenCheckInterval || c.health != nil && !c.health.TrustsClock() {
		return
	}
	c.tokensCheckedAt = c.now
	for _, t := range r.image().Security().Tokens() {
		if t.Expires.Before(c.now) && !r.full() {
			r.must(metadata.TokenRemoved{ID: t.ID})
		}
	}
}
