package controller

import (
	"math"
	"net/netip"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// quotaLimits holds the greatest value of each quota, by its key. Those of bytes and connections are whole numbers.
var (
	clientQuotaLimits = map[string]float64{
		msg.ProducerByteRate: math.MaxInt64, msg.ConsumerByteRate: math.MaxInt64,
		msg.RequestPercentage: math.MaxFloat64, msg.ControllerMutationRate: math.MaxFloat64,
	}
	addressQuotaLimits = map[string]float64{msg.ConnectionCreationRate: math.MaxInt32}
)

// alterQuotas decides AlterQuotas (KIP-546).
func (r *round) alterQuotas(q *msg.AlterQuotas) {
	for i, e := range q.Entities {
		if e.Err = tooMany(i); e.Err == nil {
			e.Err = r.alterEntity(e, q.ValidateOnly)
		}
	}
}

func (r *round) alterEntity(e *msg.AlteredQuotas, validateOnly bool) error {
	limits, err := quotaLimitsOf(e.Entity)
	if err != nil {
		return err
	}
	var changes []metadata.Record
	seen := map[string]bool{}
	for _, op := range e.Ops {
		if seen[op.Key] {
			return msg.Errorf(kerr.InvalidRequest, "Duplicate quota key %s", op.Key)
		}
		seen[op.Key] = true
		value, exists := r.image().Security().Quota(e.Entity, op.Key)
		switch {
		case op.Value == nil && exists:
			changes = append(changes, metadata.QuotaRemoved{Entity: e.Entity, Key: op.Key})
		case op.Value == nil || exists && value == *op.Value:
		default:
			if err := checkQuota(limits, op.Key, *op.Value); err != nil {
				return err
			}
			changes = append(changes, metadata.QuotaSet{Entity: e.Entity, Key: op.Key, Value: *op.Value})
		}
	}
	return r.write(changes, validateOnly)
}

// quotaLimitsOf checks an entity, and returns the quotas that it can have.
func quotaLimitsOf(e msg.QuotaEntity) (map[string]float64, error) {
	for _, name := range []*string{e.User, e.ClientID, e.IP} {
		if name != nil && !utf8.ValidString(*name) {
			return nil, msg.Errorf(kerr.InvalidRequest, "The name of a quota entity must be UTF-8.")
		}
	}
	switch {
	case e == (msg.QuotaEntity{}):
		return nil, msg.Errorf(kerr.InvalidRequest, "Invalid empty client quota entity")
	case e.IP == nil:
		return clientQuotaLimits, nil
	case e.User != nil || e.ClientID != nil:
		return nil, msg.Errorf(kerr.InvalidRequest, "Invalid quota entity combination: an IP can't be combined with a user or a client id")
	}
	if _, err := netip.ParseAddr(*e.IP); err != nil && *e.IP != "" {
		return nil, msg.Errorf(kerr.InvalidRequest, "%s is not a valid IP", *e.IP)
	}
	return addressQuotaLimits, nil
}

func checkQuota(limits map[string]float64, key string, value float64) error {
	limit, ok := limits[key]
	switch {
	case !ok:
		return msg.Errorf(kerr.InvalidRequest, "Invalid configuration key %s", key)
	case !(value > 0):
		return msg.Errorf(kerr.InvalidRequest, "Quota %s must be greater than 0", key)
	case value > limit:
		return msg.Errorf(kerr.InvalidRequest, "Proposed value for %s is too large.", key)
	case limit != math.MaxFloat64 && value != math.Trunc(value):
		return msg.Errorf(kerr.InvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}
