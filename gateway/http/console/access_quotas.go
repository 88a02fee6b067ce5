package console

import (
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/broker/rights"
)

var quotaRoutes = []route{
	{"GET access/quotas", listQuotas},
	{"POST access/quotas", changeQuotas},
}

// Quota has the limits of an entity by their names in Kafka. As a change, a limit of null removes it.
type Quota struct {
	// Entity has a user, a client id, both or an address, under the names user, client-id and ip. Null stands for all that have no
	// limits of their own.
	Entity map[string]*string  `json:"entity"`
	Limits map[string]*float64 `json:"limits"`
}

func listQuotas(q *request) (any, error) {
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	found, err := admin.DescribeClientQuotas(q.Context(), false, nil)
	if err != nil {
		return nil, naming(rights.DescribeClusterConfigs, err)
	}
	all := []Quota{}
	for _, f := range found {
		one := Quota{Entity: map[string]*string{}, Limits: map[string]*float64{}}
		for _, part := range f.Entity {
			one.Entity[part.Type] = part.Name
		}
		for _, v := range f.Values {
			one.Limits[v.Key] = &v.Value
		}
		all = append(all, one)
	}
	return all, nil
}

func changeQuotas(q *request) (any, error) {
	if err := q.require(rights.AlterClusterConfigs, ""); err != nil {
		return nil, err
	}
	var change Quota
	if err := q.decode(&change); err != nil {
		return nil, err
	}
	if len(change.Entity) == 0 || len(change.Limits) == 0 {
		return nil, fail(http.StatusUnprocessableEntity, "a change of quotas needs somebody to limit, and a limit")
	}
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	var entry kadm.AlterClientQuotaEntry
	for kind, name := range change.Entity {
		entry.Entity = append(entry.Entity, kadm.ClientQuotaEntityComponent{Type: kind, Name: name})
	}
	for key, value := range change.Limits {
		op := kadm.AlterClientQuotaOp{Key: key, Remove: value == nil}
		if value != nil {
			op.Value = *value
		}
		entry.Ops = append(entry.Ops, op)
	}
	answers, err := admin.AlterClientQuotas(q.Context(), []kadm.AlterClientQuotaEntry{entry})
	if err != nil {
		return nil, err
	}
	return nil, adminErr("changing quotas", answers[0].Err, answers[0].ErrMessage)
}
