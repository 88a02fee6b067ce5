package kafkaclient

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AbsentQuotas returns the quotas that a change removes although they are not set. It fails if one of these is not the name of a quota:
// the cluster checks only the names that are set, so a misspelt removal would succeed.
func AbsentQuotas(ctx context.Context, admin *kadm.Client, change kadm.AlterClientQuotaEntry) (absent []string, _ error) {
	if !slices.ContainsFunc(change.Ops, func(op kadm.AlterClientQuotaOp) bool { return op.Remove }) {
		return nil, nil
	}
	var filter []kadm.DescribeClientQuotaComponent
	for _, part := range change.Entity {
		one := kadm.DescribeClientQuotaComponent{Type: part.Type, MatchName: part.Name}
		if part.Name == nil {
			one.MatchType = kmsg.QuotasMatchTypeDefault
		}
		filter = append(filter, one)
	}
	described, err := admin.DescribeClientQuotas(ctx, true, filter)
	if err != nil {
		return nil, fmt.Errorf("requesting the current quotas: %w", err)
	}
	trial := kadm.AlterClientQuotaEntry{Entity: change.Entity}
	for _, op := range change.Ops {
		hasKey := func(v kadm.ClientQuotaValue) bool { return v.Key == op.Key }
		if op.Remove && (len(described) == 0 || !slices.ContainsFunc(described[0].Values, hasKey)) {
			absent, trial.Ops = append(absent, op.Key), append(trial.Ops, kadm.AlterClientQuotaOp{Key: op.Key, Value: 1})
		}
	}
	if absent == nil {
		return nil, nil
	}
	results, err := admin.ValidateAlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{trial})
	if err != nil {
		return nil, err
	}
	return absent, SayWhy(results[0].Err, results[0].ErrMessage)
}
