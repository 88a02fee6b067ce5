package collector

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/wal/objects"
)

const (
	claimsPrefix = "claims/"
	// knownClaims is the number of tokens in the metadata. An older one passes for another cluster's if its PUT takes effect that late.
	knownClaims = 64
	// keptClaims is the number that stay in the store. A listing that overlaps the replacement of an only claim could miss both.
	keptClaims = 2
	// uploadClaimPause is the least time between two claims that follow uploads.
	uploadClaimPause = 10 * time.Second
)

// claim is the progress of one claim. Its zero value begins a new one.
type claim struct {
	token  string // once it is committed
	stored bool
	// puts is core.puts with this claim's own PUT.
	puts int64
	// listedAt is when the claims were listed. The fields below are the result.
	listedAt          time.Time
	found             bool
	foreign, outdated []string
}

func (c *core) claimInterval() time.Duration { return min(c.grace/4, 30*time.Minute) }

// nextOfClaim returns nil once the claims are checked, and any suspension is committed.
func (c *core) nextOfClaim(now time.Time) *step {
	k := &c.claim
	if s := c.actOnClaims(); s != nil {
		return s
	}
	switch {
	case k.token == "":
		return c.commitToken(now)
	case !k.stored:
		return &step{put{claimsPrefix + k.token}, func(time.Time) error {
			k.stored = true
			return nil
		}}
	case k.listedAt.IsZero():
		return c.listClaims()
	case now.Sub(k.listedAt) >= c.claimInterval():
		return c.commitToken(now)
	case c.puts > k.puts && now.Sub(k.listedAt) >= uploadClaimPause:
		// A snapshot from before an upload then lacks a claim. That also shows it if it lacks the topic, or its log has grown again.
		return c.commitToken(now)
	}
	return nil
}

// commitToken comes before the PUT, or the next controller would take the claim for another cluster's.
func (c *core) commitToken(now time.Time) *step {
	state, token := c.state, c.newToken()+c.handoverSuffix(now)
	state.Claims = slices.Concat(state.Claims[max(0, len(state.Claims)+1-knownClaims):], []string{token})
	return c.change(commit{state: state}, func() { c.claim = claim{token: token, puts: c.puts + 1} })
}

func (c *core) listClaims() *step {
	var keys []string
	return &step{list{claimsPrefix, func(o objects.Info) { keys = append(keys, o.Key) }}, func(now time.Time) error {
		k, known := &c.claim, c.state.Claims
		k.listedAt, k.found = now, slices.Contains(keys, claimsPrefix+k.token)
		for _, key := range keys {
			at := indexOfClaim(known, key)
			if at < 0 {
				k.foreign = append(k.foreign, key)
			} else if k.found && at < len(known)-keptClaims && len(k.outdated) < requestsAtOnce {
				k.outdated = append(k.outdated, key)
			}
		}
		return nil
	}}
}

// indexOfClaim returns the position of a claim's token, or -1. An interrupted write to a directory leaves a suffix.
func indexOfClaim(tokens []string, key string) int {
	return slices.IndexFunc(tokens, func(token string) bool { return strings.HasPrefix(key, claimsPrefix+token) })
}

func describeForeign(claims []string) string {
	return fmt.Sprintf("the store has the unknown claim %q: a copy of this cluster uses it, or this cluster is a copy", slices.Min(claims))
}

// actOnClaims returns the steps that follow from a listing of the claims.
func (c *core) actOnClaims() *step {
	k, deletes := &c.claim, c.state.Suspended == ""
	switch {
	case k.listedAt.IsZero():
	case c.state.Adopting && len(k.foreign) > 0:
		// It is tried once: a cluster without the permission to delete must continue to claim. The next listing shows what remains.
		keys := k.foreign[:min(len(k.foreign), requestsAtOnce)]
		k.foreign = k.foreign[len(keys):]
		return removeClaims(keys)
	case c.state.Adopting:
		state := c.state
		state.Adopting = false
		return c.change(commit{state: state}, func() { c.claim = claim{} })
	case deletes && len(k.foreign) > 0:
		return c.suspend(describeForeign(k.foreign))
	case deletes && !k.found:
		return c.suspend("the store's listing lacks the claim that was just written: it is incomplete, or a copy has adopted the store")
	case len(k.outdated) > 0:
		keys := k.outdated
		k.outdated = nil
		return removeClaims(keys)
	}
	return nil
}

func removeClaims(keys []string) *step {
	return only(remove{keys})
}
