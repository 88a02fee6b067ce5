package backup

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// readGroupConfigs returns the configs that were set for a group, as far as the client may see them.
func (b *backingUp) readGroupConfigs(ctx context.Context, kind, group string) (map[string]string, error) {
	own, err := kafkaclient.OwnConfigsOfGroup(ctx, b.Client, group)
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		b.lacks("the backup has no configs of %s %q: to see them, you need describe-configs on it", kind, group)
	} else if err != nil {
		return nil, fmt.Errorf("requesting the configs of group %s: %w", group, err)
	}
	return own, nil
}

// restoreConfigs changes no config that the group has, as it may read other topics here.
func (o *Options) restoreConfigs(ctx context.Context, group string, configs map[string]string) error {
	if len(configs) == 0 {
		return nil
	}
	here, err := kafkaclient.OwnConfigsOfGroup(ctx, o.Client, group)
	if err != nil {
		return err
	}
	return kafkaclient.CopyGroupConfigs(ctx, o.Client, group, configs, here, true)
}
