package scram

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// SetHashes gives a user the credentials that another cluster has stored for it. It removes those of its present ones that have other
// mechanisms, as they would keep the old password valid.
func SetHashes(ctx context.Context, cl *kgo.Client, name string, credentials []msg.ScramCredential, present []kadm.CredInfo) error {
	present = slices.Clone(present)
	for _, c := range credentials {
		if err := setHash(ctx, cl, c); err != nil {
			return fmt.Errorf("changing user %q: %w", name, err)
		}
		present = slices.DeleteFunc(present, func(p kadm.CredInfo) bool { return int8(p.Mechanism) == int8(c.Mechanism) })
	}
	return Remove(ctx, kadm.NewClient(cl), name, present)
}

func setHash(ctx context.Context, cl *kgo.Client, c msg.ScramCredential) error {
	// A broker that ignores the tag rejects 0 iterations. Otherwise it might store the hash of an empty password.
	u := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: c.User, Mechanism: int8(c.Mechanism), Salt: c.Salt}
	u.UnknownTags.Set(msg.StoredKeysTag, slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(c.Iterations)), c.StoredKey, c.ServerKey))
	q := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	q.Upsertions = append(q.Upsertions, u)
	_, err := alterOne(ctx, cl, q)
	if errors.Is(err, kerr.UnacceptableCredential) {
		return fmt.Errorf("%w; only Troupe accepts the hashes of passwords: check --bootstrap", err)
	}
	return err
}
