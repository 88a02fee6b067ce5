package metadata

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// ACLCreated creates a rule. It is written for AlterACLs. A rule that exists already stays as it is.
type ACLCreated struct{ msg.ACL }

// ACLDeleted deletes a rule. It is written for AlterACLs.
type ACLDeleted struct{ msg.ACL }

// UserCredentialSet sets the SCRAM credential of a user and a mechanism. It is written for AlterUsers.
type UserCredentialSet struct{ msg.ScramCredential }

// UserCredentialRemoved removes it. It is written for AlterUsers.
type UserCredentialRemoved struct {
	User      string             `json:"user"`
	Mechanism msg.ScramMechanism `json:"mechanism"`
}

// QuotaSet sets a client quota of an entity. It is written for AlterQuotas.
type QuotaSet struct {
	Entity msg.QuotaEntity `json:"entity"`
	Key    string          `json:"key"`
	Value  float64         `json:"value"`
}

// QuotaRemoved removes a client quota. It is written for AlterQuotas.
type QuotaRemoved struct {
	Entity msg.QuotaEntity `json:"entity"`
	Key    string          `json:"key"`
}

// TokenIssued adds a delegation token. It is written for AlterTokens.
type TokenIssued struct{ msg.DelegationToken }

// TokenRenewed changes when a delegation token expires. It is written for AlterTokens.
type TokenRenewed struct {
	ID      string    `json:"id"`
	Expires time.Time `json:"expires"`
}

// TokenRemoved removes a delegation token. It is written for AlterTokens, and when a token has expired.
type TokenRemoved struct {
	ID string `json:"id"`
}
