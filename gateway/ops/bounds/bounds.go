package bounds

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Read returns the cluster's bounds by prefix, and the layers with the defaults of topic configs.
func Read(ctx context.Context, admin *kadm.Client) (map[string]configs.Bounds, configs.Layers, error) {
	cluster, err := admin.BrokerMetadata(ctx)
	if err != nil {
		return nil, configs.Layers{}, fmt.Errorf("reading the bounds: %w", err)
	}
	// The controller has the latest change, and its defaults decide.
	described, err := admin.DescribeBrokerConfigs(ctx, cluster.Controller)
	values := map[string]string{}
	for _, r := range described {
		if r.Err != nil {
			err = kafkaclient.SayWhy(r.Err, r.ErrMessage)
		}
		addValues(values, r.Configs)
	}
	if err != nil {
		return nil, configs.Layers{}, fmt.Errorf("reading the bounds: %w", err)
	}
	return configs.BoundsIn(values), configs.Layers{Static: values}, nil
}

func addValues(values map[string]string, described []kadm.Config) {
	for _, c := range described {
		if c.Value != nil {
			values[c.Key] = *c.Value
		}
	}
}

// Write replaces the bounds of a prefix.
func Write(ctx context.Context, admin *kadm.Client, prefix string, bounds configs.Bounds) error {
	change := kadm.AlterConfig{Op: kadm.SetConfig, Name: configs.BoundsPrefix + prefix, Value: new(bounds.String())}
	if len(bounds) == 0 {
		change.Op, change.Value = kadm.DeleteConfig, nil
	}
	responses, err := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
	for _, r := range responses {
		if r.Err != nil {
			err = kafkaclient.SayWhy(r.Err, r.ErrMessage)
		}
	}
	if err != nil {
		return fmt.Errorf("changing the bounds of prefix %s: %w", prefix, err)
	}
	return nil
}
