package importer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// MissingUsers returns the users that have a password in the source only. Kafka shows nobody the passwords, nor what it keeps of
// them.
func (i *Importer) MissingUsers(ctx context.Context) ([]string, error) {
	source, here, err := i.describeUsers(ctx)
	return usersOnlyIn(source, here), err
}

func (i *Importer) describeUsers(ctx context.Context) (source, here kadm.DescribedUserSCRAMs, err error) {
	if err := i.unsupported[kmsg.DescribeUserSCRAMCredentials]; err != nil {
		return nil, nil, fmt.Errorf("users: %w", err)
	}
	source, err = i.source.DescribeUserSCRAMs(ctx)
	if errors.Is(err, kerr.UnsupportedVersion) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("requesting the users of the source: %w", i.from.explain(err, "Describe on the cluster"))
	}
	here, err = i.target.DescribeUserSCRAMs(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("requesting the users of this cluster: %w", i.to.explain(err, "Describe on the cluster"))
	}
	return source, here, nil
}

func usersOnlyIn(one, other kadm.DescribedUserSCRAMs) (names []string) {
	for _, u := range one.Sorted() {
		if len(other[u.User].CredInfos) == 0 {
			names = append(names, u.User)
		}
	}
	return names
}
