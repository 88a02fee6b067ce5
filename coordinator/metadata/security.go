package metadata

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/immutable"
)

// Security is the part of an image that says who may do what. It is immutable. An image has the same one as its
// predecessor if nothing of it has changed, so pointers can be compared.
type Security struct {
	acls        immutable.Map[msg.ACL, struct{}]
	credentials immutable.Map[credentialKey, msg.ScramCredential]
	quotas      immutable.Map[quotaKey, Quota]
	tokens      immutable.Map[string, msg.DelegationToken]
}

// credentialKey identifies a SCRAM credential.
type credentialKey struct {
	user      string
	mechanism msg.ScramMechanism
}

// Quota is one client quota of an entity.
type Quota QuotaSet

// quotaKey identifies a quota. Its fields are like those of msg.QuotaEntity, with "=NAME" for a name, "=" for a default and ""
// for none, so that keys can be compared.
type quotaKey struct {
	user, clientID, ip string
	key                string
}

func newQuotaKey(e msg.QuotaEntity, key string) quotaKey {
	comparable := func(name *string) string {
		if name == nil {
			return ""
		}
		return "=" + *name
	}
	return quotaKey{comparable(e.User), comparable(e.ClientID), comparable(e.IP), key}
}

// noSecurity is that of an empty log.
var noSecurity = &Security{}

// Security returns who may do what in the cluster. It is never nil.
func (i *Image) Security() *Security { return i.security }

// ACLs lists all rules, sorted. It sorts them at each call.
func (s *Security) ACLs() []msg.ACL { return slices.SortedFunc(s.acls.Keys(), compareACLs) }

// MatchingACLs lists the rules that a filter selects, sorted.
func (s *Security) MatchingACLs(f *msg.ACLFilter) []msg.ACL {
	var matching []msg.ACL
	for a := range s.candidateACLs(f) {
		if f.Matches(a) {
			matching = append(matching, a)
		}
	}
	slices.SortFunc(matching, compareACLs)
	return matching
}

// candidateACLs returns the ACLs that a filter may select. A filter that names one ACL needs no scan: tools send thousands of these in
// one request, and a scan for each would block the controller.
func (s *Security) candidateACLs(f *msg.ACLFilter) iter.Seq[msg.ACL] {
	if f.Resource == msg.AnyACLResource || f.Pattern == msg.AnyACLPattern || f.Pattern == msg.MatchACLPattern || f.Name == nil ||
		f.Principal == nil || f.Host == nil || f.Operation == msg.AnyOperation || f.Permission == msg.AnyPermission {
		return s.acls.Keys()
	}
	named := msg.ACL{Resource: f.Resource, Pattern: f.Pattern, Name: *f.Name, Principal: *f.Principal, Host: *f.Host,
		Operation: f.Operation, Permission: f.Permission}
	return func(yield func(msg.ACL) bool) {
		if s.HasACL(named) {
			yield(named)
		}
	}
}

// equal reports whether both say the same.
func (s *Security) equal(o *Security) bool { return s == o || reflect.DeepEqual(s, o) }

// SameACLs reports whether no rule has changed between two versions.
func (s *Security) SameACLs(o *Security) bool { return s.acls.Same(o.acls) }

// SameQuotas reports whether no quota has changed between two versions.
func (s *Security) SameQuotas(o *Security) bool { return s.quotas.Same(o.quotas) }

// ChangedACLs returns the ACLs that were added and removed since another version, in no order.
func (s *Security) ChangedACLs(since *Security) (added, removed []msg.ACL) {
	for a := range s.acls.ChangedSince(since.acls) {
		switch {
		case !since.HasACL(a):
			added = append(added, a)
		case !s.HasACL(a):
			removed = append(removed, a)
		}
	}
	return added, removed
}

// HasACL reports whether a rule exists.
func (s *Security) HasACL(a msg.ACL) bool {
	_, ok := s.acls.Get(a)
	return ok
}

func compareACLs(a, b msg.ACL) int {
	return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Pattern, b.Pattern), cmp.Compare(a.Name, b.Name),
		cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Host, b.Host), cmp.Compare(a.Operation, b.Operation),
		cmp.Compare(a.Permission, b.Permission))
}

// Credential finds the SCRAM credential of a user.
func (s *Security) Credential(user string, m msg.ScramMechanism) (msg.ScramCredential, bool) {
	return s.credentials.Get(credentialKey{user, m})
}

// Users lists the users that have SCRAM credentials, sorted.
func (s *Security) Users() []string {
	users := make([]string, 0, s.credentials.Len())
	for of := range s.credentials.Keys() {
		users = append(users, of.user)
	}
	slices.Sort(users)
	return slices.Compact(users)
}

// HasPassword reports whether a user has a SCRAM credential.
func (s *Security) HasPassword(user string) bool {
	_, sha256 := s.Credential(user, msg.ScramSHA256)
	_, sha512 := s.Credential(user, msg.ScramSHA512)
	return sha256 || sha512
}

// Credentials returns the credentials of all users, in no order.
func (s *Security) Credentials() []msg.ScramCredential {
	return slices.Collect(s.credentials.Values())
}

// HasPasswords reports whether there are users with a password.
func (s *Security) HasPasswords() bool { return s.credentials.Len() > 0 }

// HasUsers reports whether there are users with a password, or delegation tokens.
func (s *Security) HasUsers() bool {
	if s.HasPasswords() {
		return true
	}
	for t := range s.tokens.Values() {
		if !t.OfBrowser() {
			return true
		}
	}
	return false
}

// LastUserDeleted is the key of an override for all brokers that records the deletion of the cluster's last user. It is no config,
// so clients neither see nor set it. Unlike a new kind of record it needs no feature level: nodes keep overrides that they don't know.
const LastUserDeleted = "last.user.deleted"

// LastUserWasDeleted reports whether a deletion has ever left the cluster without users.
func (i *Image) LastUserWasDeleted() bool {
	return i.Overrides(msg.BrokerResource, "")[LastUserDeleted] != ""
}

// Quota returns one quota of exactly this entity.
func (s *Security) Quota(e msg.QuotaEntity, key string) (float64, bool) {
	q, ok := s.quotas.Get(newQuotaKey(e, key))
	return q.Value, ok
}

// Quotas lists all client quotas, sorted by entity and key.
func (s *Security) Quotas() []Quota {
	quotas := make([]Quota, 0, s.quotas.Len())
	for _, of := range slices.SortedFunc(s.quotas.Keys(), compareQuotaKeys) {
		quotas = append(quotas, s.quotas.At(of))
	}
	return quotas
}

func compareQuotaKeys(a, b quotaKey) int {
	return cmp.Or(cmp.Compare(a.user, b.user), cmp.Compare(a.clientID, b.clientID), cmp.Compare(a.ip, b.ip), cmp.Compare(a.key, b.key))
}

// Token finds a delegation token. It may have expired.
func (s *Security) Token(id string) (msg.DelegationToken, bool) {
	return s.tokens.Get(id)
}

// Tokens lists all delegation tokens, sorted by id.
func (s *Security) Tokens() []msg.DelegationToken {
	return slices.SortedFunc(s.tokens.Values(), func(a, b msg.DelegationToken) int { return cmp.Compare(a.ID, b.ID) })
}

// UnsortedTokens is Tokens without the cost of sorting, for results that don't depend on the order.
func (s *Security) UnsortedTokens() iter.Seq[msg.DelegationToken] { return s.tokens.Values() }

// TokensByUser lists the delegation tokens that end with each user, sorted by id: those that it owns, and those that it has requested
// for others, whose secrets it knows.
func (s *Security) TokensByUser() map[string][]msg.DelegationToken {
	all := map[string][]msg.DelegationToken{}
	for _, t := range s.Tokens() {
		for _, principal := range slices.Compact([]string{t.Owner, t.Requester}) {
			if user, ok := strings.CutPrefix(principal, "User:"); ok {
				all[user] = append(all[user], t)
			}
		}
	}
	return all
}

// TokenHMAC returns the secret of a delegation token, or nil if the id is not one of a token. Its first 16 bytes are the id,
// so that a token is found by its secret.
func (i *Image) TokenHMAC(id string) []byte {
	raw, err := base64.RawURLEncoding.DecodeString(id)
	if err != nil || len(raw) != tokenIDBytes || i.secret == "" {
		return nil
	}
	return append(raw, i.Derive("delegation token "+id)...)[:sha512.Size]
}

// Derive returns 64 bytes for a purpose that only nodes of this cluster can compute, and that are the same on all of them. It
// returns nil if the cluster has no secret yet.
func (i *Image) Derive(purpose string) []byte {
	if i.secret == "" {
		return nil
	}
	mac := hmac.New(sha512.New, []byte(i.secret))
	mac.Write([]byte(purpose))
	return mac.Sum(nil)
}

const tokenIDBytes = 16

// TokenOf returns the id of the delegation token that has a secret. The token may have been removed.
func (i *Image) TokenOf(secret []byte) (id string, ok bool) {
	if len(secret) != sha512.Size {
		return "", false
	}
	id = base64.RawURLEncoding.EncodeToString(secret[:tokenIDBytes])
	want := i.TokenHMAC(id)
	return id, want != nil && hmac.Equal(secret, want)
}
