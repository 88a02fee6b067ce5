package scram

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// scramIterations is how often a password is hashed. More makes each login slower for clients and nodes alike.
const scramIterations = 4096

// Credentials returns those of a user. Without any, the user does not exist.
func Credentials(ctx context.Context, admin *kadm.Client, name string) ([]kadm.CredInfo, error) {
	users, err := admin.DescribeUserSCRAMs(ctx, name)
	user := users[name]
	if err == nil && !errors.Is(user.Err, kerr.ResourceNotFound) {
		err = kafkaclient.SayWhy(user.Err, user.ErrMessage)
	}
	if err != nil {
		return nil, fmt.Errorf("looking up user %s: %w", name, err)
	}
	return user.CredInfos, nil
}

// SetPassword gives a user a credential for each mechanism, so that every client can authenticate.
func SetPassword(ctx context.Context, admin *kadm.Client, name, password string) error {
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		credential := []kadm.UpsertSCRAM{{User: name, Mechanism: m, Iterations: scramIterations, Password: password}}
		if err := alterUser(ctx, admin, name, nil, credential); err != nil {
			return err
		}
	}
	return nil
}

// Remove removes credentials of a user. ACLs and quotas stay.
func Remove(ctx context.Context, admin *kadm.Client, name string, credentials []kadm.CredInfo) error {
	for _, c := range credentials {
		if err := alterUser(ctx, admin, name, []kadm.DeleteSCRAM{{User: name, Mechanism: c.Mechanism}}, nil); err != nil {
			return err
		}
	}
	return nil
}

// alterUser changes one credential of a user, which is all that a request of Kafka's protocol can do.
func alterUser(ctx context.Context, admin *kadm.Client, name string, remove []kadm.DeleteSCRAM, set []kadm.UpsertSCRAM) error {
	answers, err := admin.AlterUserSCRAMs(ctx, remove, set)
	if err == nil {
		err = kafkaclient.SayWhy(answers[name].Err, answers[name].ErrMessage)
	}
	if err != nil {
		return fmt.Errorf("changing user %s: %w", name, err)
	}
	return nil
}
