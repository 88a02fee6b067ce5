package metadata

import (
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// writeSecurity copies the next image's Security for the draft.
func (d *Draft) writeSecurity() *Security {
	if !d.copied.security {
		own := *d.next.security
		d.next.security, d.copied.security = &own, true
	}
	return d.next.security
}

func (r ACLCreated) apply(d *Draft) error {
	d.writeSecurity().acls.Set(r.ACL, struct{}{})
	return nil
}

func (r ACLDeleted) apply(d *Draft) error {
	d.writeSecurity().acls.Delete(r.ACL)
	return nil
}

func (r UserCredentialSet) apply(d *Draft) error {
	if r.User == "" {
		return fmt.Errorf("a credential of mechanism %d is set for a user without a name", r.Mechanism)
	}
	d.writeSecurity().credentials.Set(credentialKey{r.User, r.Mechanism}, r.ScramCredential)
	return nil
}

func (r UserCredentialRemoved) apply(d *Draft) error {
	d.writeSecurity().credentials.Delete(credentialKey{r.User, r.Mechanism})
	return nil
}

func (r QuotaSet) apply(d *Draft) error {
	if r.Entity == (msg.QuotaEntity{}) {
		return fmt.Errorf("quota %s is set for nobody", r.Key)
	}
	d.writeSecurity().quotas.Set(newQuotaKey(r.Entity, r.Key), Quota(r))
	return nil
}

func (r QuotaRemoved) apply(d *Draft) error {
	d.writeSecurity().quotas.Delete(newQuotaKey(r.Entity, r.Key))
	return nil
}

func (r TokenIssued) apply(d *Draft) error {
	if r.ID == "" {
		return fmt.Errorf("a delegation token of %s is issued without an id", r.Owner)
	}
	d.writeSecurity().tokens.Set(r.ID, r.DelegationToken)
	return nil
}

func (r TokenRenewed) apply(d *Draft) error {
	t, ok := d.next.security.tokens.Get(r.ID)
	if !ok {
		return fmt.Errorf("delegation token %s is renewed and does not exist", r.ID)
	}
	t.Expires = r.Expires
	d.writeSecurity().tokens.Set(r.ID, t)
	return nil
}

func (r TokenRemoved) apply(d *Draft) error {
	d.writeSecurity().tokens.Delete(r.ID)
	return nil
}

// snapshot returns the records that recreate s.
func (s *Security) snapshot() []Record {
	records := make([]Record, 0, s.Size())
	for _, a := range s.ACLs() {
		records = append(records, ACLCreated{a})
	}
	for _, user := range s.Users() {
		for _, m := range []msg.ScramMechanism{msg.ScramSHA256, msg.ScramSHA512} {
			if c, ok := s.Credential(user, m); ok {
				records = append(records, UserCredentialSet{c})
			}
		}
	}
	for _, q := range s.Quotas() {
		records = append(records, QuotaSet(q))
	}
	for _, t := range s.Tokens() {
		records = append(records, TokenIssued{t})
	}
	return records
}

// Size is the number of rules, credentials, quotas and tokens.
func (s *Security) Size() int {
	return s.acls.Len() + s.credentials.Len() + s.quotas.Len() + s.tokens.Len()
}
