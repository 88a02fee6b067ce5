package schemas

import (
	"context"
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// SkippedIDs is how many ids a registry may have given after it was backed up.
const SkippedIDs = 100_000

// SetLowestID sets the lowest id of new schemas.
func (r *Registry) SetLowestID(ctx context.Context, first int) error {
	change := kadm.AlterConfig{Name: configs.MinSchemaID, Value: new(strconv.Itoa(first))}
	responses, err := kadm.NewClient(r.Client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{change})
	for _, response := range responses {
		err = errors.Join(err, kafkaclient.SayWhy(response.Err, response.ErrMessage))
	}
	return err
}

// LowestID returns the lowest id of new schemas. It asks one node, since the cluster's defaults would lack a static value.
func (r *Registry) LowestID(ctx context.Context) (lowest int, _ error) {
	node, err := r.anyNode(ctx)
	if err != nil {
		return 0, err
	}
	described, err := kadm.NewClient(r.Client).DescribeBrokerConfigs(ctx, int32(node))
	for _, d := range described {
		err = errors.Join(err, kafkaclient.SayWhy(d.Err, d.ErrMessage))
		for _, c := range d.Configs {
			if c.Key == configs.MinSchemaID {
				lowest, _ = strconv.Atoi(c.MaybeValue()) // the node has validated it
			}
		}
	}
	return lowest, err
}
