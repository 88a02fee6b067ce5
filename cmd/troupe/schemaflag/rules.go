package schemaflag

import (
	"context"
	"errors"
	"time"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

const (
	// ruleCheckInterval is how long produce relies on the absence of an encryption rule.
	ruleCheckInterval = 30 * time.Second
	// ruleCheckWait is how long a record waits for the next check.
	ruleCheckWait = 5 * time.Second
)

// watchRules returns an error if an encryption rule forbids to write with a schema to the topic that has a subject. Otherwise it returns
// the check for each record, which notices a rule that is added later. A registry that has become slow or unreachable does not stop the
// records. The check is not safe for concurrent use.
func watchRules(ctx context.Context, registry *schemaclient.Client, subject string, s *schemaclient.Stored) (func() error, error) {
	if err := registry.CheckPlainText(ctx, subject, s); err != nil {
		return nil, err
	}
	checked := time.Now()
	return func() error {
		if time.Since(checked) < ruleCheckInterval {
			return nil
		}
		ctx, cancel := context.WithTimeout(ctx, ruleCheckWait)
		defer cancel()
		if rule, found := errors.AsType[schemaclient.EncryptionError](registry.CheckPlainText(ctx, subject, s)); found {
			return rule
		}
		checked = time.Now()
		return nil
	}, nil
}
