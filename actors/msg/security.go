package msg

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The types of this file describe who may do what. The controller stores them in the metadata log, and gateway/auth
// evaluates them. All numbers are Kafka's.

// ACLResource is the type of resource that an ACL is about.
type ACLResource int8

const (
	AnyACLResource             ACLResource = 1 // in filters only
	TopicACLResource           ACLResource = 2
	GroupACLResource           ACLResource = 3
	ClusterACLResource         ACLResource = 4
	TransactionalIDACLResource ACLResource = 5
	DelegationTokenACLResource ACLResource = 6
	UserACLResource            ACLResource = 7
)

// ClusterACLName is the name of the only resource of type ClusterACLResource.
const ClusterACLName = "kafka-cluster"

// ACLPattern says which names an ACL covers.
type ACLPattern int8

const (
	AnyACLPattern      ACLPattern = 1 // in filters only
	MatchACLPattern    ACLPattern = 2 // in filters only: every ACL that covers the name
	LiteralACLPattern  ACLPattern = 3 // the name itself; "*" covers all names
	PrefixedACLPattern ACLPattern = 4 // names that begin with it
)

// ACLOperation is what an ACL allows or denies.
type ACLOperation int8

const (
	AnyOperation             ACLOperation = 1 // in filters only
	AllOperations            ACLOperation = 2
	ReadOperation            ACLOperation = 3
	WriteOperation           ACLOperation = 4
	CreateOperation          ACLOperation = 5
	DeleteOperation          ACLOperation = 6
	AlterOperation           ACLOperation = 7
	DescribeOperation        ACLOperation = 8
	ClusterActionOperation   ACLOperation = 9
	DescribeConfigsOperation ACLOperation = 10
	AlterConfigsOperation    ACLOperation = 11
	IdempotentWriteOperation ACLOperation = 12
	CreateTokensOperation    ACLOperation = 13
	DescribeTokensOperation  ACLOperation = 14
	TwoPhaseCommitOperation  ACLOperation = 15
)

// ACLPermission is whether an ACL allows or denies.
type ACLPermission int8

const (
	AnyPermission   ACLPermission = 1 // in filters only
	DenyPermission  ACLPermission = 2
	AllowPermission ACLPermission = 3
)

// ACL is one rule of Kafka's access control lists. It is comparable; two equal ones are the same rule.
type ACL struct {
	Resource ACLResource `json:"resource"`
	Pattern  ACLPattern  `json:"pattern"`
	Name     string      `json:"name"`
	// Principal is TYPE:NAME, such as User:ann. User:* stands for everybody.
	Principal string `json:"principal"`
	// Host is an IP address, a range of them in CIDR notation, or * for all.
	Host       string        `json:"host"`
	Operation  ACLOperation  `json:"operation"`
	Permission ACLPermission `json:"permission"`
}

// ACLFilter selects rules. Its numbers may be those for filters only. A nil string matches everything.
type ACLFilter struct {
	Resource   ACLResource   `json:"resource"`
	Pattern    ACLPattern    `json:"pattern"`
	Name       *string       `json:"name,omitempty"`
	Principal  *string       `json:"principal,omitempty"`
	Host       *string       `json:"host,omitempty"`
	Operation  ACLOperation  `json:"operation"`
	Permission ACLPermission `json:"permission"`
}

// Check returns an error if the filter has a number that Kafka doesn't know.
func (f *ACLFilter) Check() error {
	switch {
	case f.Resource < AnyACLResource || f.Resource > UserACLResource || f.Pattern < AnyACLPattern || f.Pattern > PrefixedACLPattern:
		return Errorf(kerr.InvalidRequest, "Unknown patternFilter: resource type %d, pattern type %d", f.Resource, f.Pattern)
	case f.Operation < AnyOperation || f.Operation > TwoPhaseCommitOperation || f.Permission < AnyPermission ||
		f.Permission > AllowPermission:
		return Errorf(kerr.InvalidRequest, "Unknown entryFilter: operation %d, permission type %d", f.Operation, f.Permission)
	}
	return nil
}

// Matches reports whether the filter selects a rule.
func (f *ACLFilter) Matches(a ACL) bool {
	same := func(want *string, got string) bool { return want == nil || *want == got }
	return (f.Resource == AnyACLResource || f.Resource == a.Resource) && f.matchesName(a) && same(f.Principal, a.Principal) &&
		same(f.Host, a.Host) && (f.Operation == AnyOperation || f.Operation == a.Operation) &&
		(f.Permission == AnyPermission || f.Permission == a.Permission)
}

// matchesName reports whether the filter selects the names that a rule covers.
func (f *ACLFilter) matchesName(a ACL) bool {
	if f.Pattern != AnyACLPattern && f.Pattern != MatchACLPattern && f.Pattern != a.Pattern {
		return false
	}
	switch {
	case f.Name == nil || *f.Name == a.Name:
		return true
	case f.Pattern != MatchACLPattern:
		return false
	case a.Pattern == PrefixedACLPattern:
		return strings.HasPrefix(*f.Name, a.Name)
	}
	return a.Name == "*"
}

// ScramMechanism is a mechanism of SASL/SCRAM.
type ScramMechanism int8

const (
	ScramSHA256 ScramMechanism = 1
	ScramSHA512 ScramMechanism = 2
)

// KeySize returns the length of the stored key and of the server key, or 0 for an unknown mechanism.
func (m ScramMechanism) KeySize() int {
	return map[ScramMechanism]int{ScramSHA256: 32, ScramSHA512: 64}[m]
}

// StoredKeysTag is a tagged field of an upsertion of AlterUserScramCredentials that Kafka ignores. It replaces the iterations and the
// salted password with what a broker stores: the iterations in 4 bytes, big-endian, the stored key, and the server key.
const StoredKeysTag = 0x74726f

// EndTokensTag is an empty tagged field of AlterUserScramCredentials that Kafka ignores. In a request, it ends the delegation tokens of
// the users that get a credential. The response repeats it.
const EndTokensTag = 0x747265

// StaticUserTag is a tagged field of DescribeUserScramCredentials that Kafka ignores. In a request, it has the name of a user. The
// response has it if the node's own JAAS configs have a password for that user.
const StaticUserTag = 0x74726a

// ScramCredential is what is stored of a user's password (RFC 5802, section 3). The password can't be computed from it.
type ScramCredential struct {
	User       string         `json:"user"`
	Mechanism  ScramMechanism `json:"mechanism"`
	Iterations int32          `json:"iterations"`
	Salt       []byte         `json:"salt"`
	StoredKey  []byte         `json:"storedKey"`
	ServerKey  []byte         `json:"serverKey"`
}

// QuotaEntity is whom a client quota applies to (KIP-546). A nil field does not restrict it; an empty string stands for
// the default of its type.
type QuotaEntity struct {
	User     *string `json:"user,omitempty"`
	ClientID *string `json:"clientId,omitempty"`
	IP       *string `json:"ip,omitempty"`
}

// Equal reports whether both name the same entity.
func (e *QuotaEntity) Equal(o *QuotaEntity) bool {
	same := func(a, b *string) bool { return a == b || a != nil && b != nil && *a == *b }
	return same(e.User, o.User) && same(e.ClientID, o.ClientID) && same(e.IP, o.IP)
}

// DelegationToken lets its holder log in as its owner (KIP-48). The secret is an HMAC of the id, so only nodes that know
// the cluster's secret can compute it.
type DelegationToken struct {
	ID        string   `json:"id"`
	Owner     string   `json:"owner"`     // a principal
	Requester string   `json:"requester"` // a principal
	Renewers  []string `json:"renewers,omitempty"`
	// Issued, Expires and MaxExpires are times; a renewal moves Expires, up to MaxExpires.
	Issued     time.Time `json:"issued"`
	Expires    time.Time `json:"expires"`
	MaxExpires time.Time `json:"maxExpires"`
	// Groups are the owner's, as gateway/auth encodes them.
	Groups string `json:"groups,omitempty"`
}

// BrowserSession is the type of the principals that request tokens which stand for the sessions of browsers. Their name is how the user
// has logged in. No client can be such a principal.
const BrowserSession = "Session"

// OfBrowser reports whether the token stands for the session of a browser. Nobody can log in with it otherwise.
func (t *DelegationToken) OfBrowser() bool { return strings.HasPrefix(t.Requester, BrowserSession+":") }
