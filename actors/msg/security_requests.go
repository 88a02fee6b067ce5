package msg

// The requests of this file change who may do what. They are for the controller, like those of controller.go.

// AlterACLs deletes rules and then creates others.
type AlterACLs struct {
	Completion
	Delete []*DeletedACLs `json:"Delete"`
	Create []*CreatedACL  `json:"Create"`
}

// CreatedACL is a rule to create. A rule that exists already is no error.
type CreatedACL struct {
	ACL ACL   `json:"ACL"`
	Err error `json:"-"`
}

// DeletedACLs asks to delete all rules that match a filter.
type DeletedACLs struct {
	Filter ACLFilter `json:"Filter"`
	// Deleted are the rules that matched. The answer has them in the order of metadata.Security.ACLs.
	Deleted []ACL `json:"-"`
	Err     error `json:"-"`
}

// AlterUsers changes the SCRAM credentials of users. Each user succeeds or fails on its own.
type AlterUsers struct {
	Completion
	Credentials []*AlteredCredential `json:"Credentials"`
}

// AlteredCredential sets or deletes the credential of a user and a mechanism.
type AlteredCredential struct {
	Credential ScramCredential `json:"Credential"`
	// Delete deletes it; then only the user and the mechanism count.
	Delete bool `json:"Delete"`
	// EndTokens removes the user's delegation tokens along with the change.
	EndTokens bool  `json:"EndTokens,omitempty"`
	Err       error `json:"-"`
}

// AlterQuotas changes client quotas (KIP-546). Each entity succeeds or fails on its own.
type AlterQuotas struct {
	Completion
	Entities     []*AlteredQuotas `json:"Entities"`
	ValidateOnly bool             `json:"ValidateOnly"`
}

// AlteredQuotas is an entity whose quotas are changed.
type AlteredQuotas struct {
	Entity QuotaEntity `json:"Entity"`
	Ops    []QuotaOp   `json:"Ops"`
	Err    error       `json:"-"`
}

// The keys of client quotas.
const (
	ProducerByteRate       = "producer_byte_rate"       // bytes per second
	ConsumerByteRate       = "consumer_byte_rate"       // bytes per second
	RequestPercentage      = "request_percentage"       // of one CPU's time
	ControllerMutationRate = "controller_mutation_rate" // partitions created or deleted per second
	ConnectionCreationRate = "connection_creation_rate" // connections per second, for addresses
)

// QuotaOp sets one quota, or removes it if Value is nil.
type QuotaOp struct {
	Key   string   `json:"Key"`
	Value *float64 `json:"Value"`
}

// AlterTokens issues, renews or expires one delegation token.
type AlterTokens struct {
	Completion
	// Issue is a token to issue, or nil. The controller sets its id and times.
	Issue *IssuedToken `json:"Issue,omitempty"`
	// Change renews or expires a token, or is nil.
	Change *ChangedToken `json:"Change,omitempty"`
	// Token is the answer: the token as it is now, or as it was before it was removed.
	Token DelegationToken `json:"-"`
}

// IssuedToken is a delegation token to issue.
type IssuedToken struct {
	Owner     string   `json:"Owner"`
	Requester string   `json:"Requester"`
	Renewers  []string `json:"Renewers"`
	// MaxLifetimeMillis limits how long the token can be renewed. Zero or less stands for the cluster's limit.
	MaxLifetimeMillis int64 `json:"MaxLifetimeMillis"`
	// Groups becomes DelegationToken.Groups.
	Groups string `json:"Groups,omitempty"`
}

// ChangedToken renews or expires a delegation token.
type ChangedToken struct {
	ID string `json:"ID"`
	// By is the principal that asks for it.
	By     string `json:"By"`
	Expire bool   `json:"Expire"`
	// PeriodMillis is after how long the token expires. A negative one removes an expiring token at once, and stands for
	// the cluster's default if the token is renewed.
	PeriodMillis int64 `json:"PeriodMillis"`
}
