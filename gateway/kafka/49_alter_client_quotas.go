package kafka

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AlterClientQuotas (49) sets and removes client quotas (KIP-546). Each entity succeeds or fails on its own.
//
//	v1    flexible
func init() { register(0, 1, (*Server).alterQuotas) }

func (s *Server) alterQuotas(c *conn.Call, req *kmsg.AlterClientQuotasRequest) {
	entries := make([]quotaEntry, len(req.Entries))
	for i := range req.Entries {
		entries[i] = newQuotaEntry(&req.Entries[i])
	}
	askController(s, c.Client(), alterTimeout, func() *msg.AlterQuotas {
		q := &msg.AlterQuotas{ValidateOnly: req.ValidateOnly}
		for _, e := range entries {
			if e.err == nil {
				q.Entities = append(q.Entities, &msg.AlteredQuotas{Entity: e.entity, Ops: e.ops})
			}
		}
		return q
	}, func(q *msg.AlterQuotas, requestErr error) {
		resp := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
		asked := 0
		for _, e := range entries {
			if e.err == nil {
				e.err = itemError(requestErr, func() error { return q.Entities[asked].Err })
				asked++
			}
			resp.Entries = append(resp.Entries, kmsg.AlterClientQuotasResponseEntry{Entity: e.described, ErrorCode: msg.Code(e.err),
				ErrorMessage: errorText(e.err)})
			c.Failed(msg.Code(e.err))
		}
		c.Reply(resp)
	})
}

// quotaEntry is an entity whose quotas are to change. With err, the controller is not asked.
type quotaEntry struct {
	entity    msg.QuotaEntity
	ops       []msg.QuotaOp
	described []kmsg.AlterClientQuotasResponseEntryEntity
	err       error
}

func newQuotaEntry(req *kmsg.AlterClientQuotasRequestEntry) quotaEntry {
	var e quotaEntry
	at := map[string]int{} // as in Kafka, the last of several names of a type counts
	for _, part := range req.Entity {
		i, ok := at[part.Type]
		if !ok {
			i = len(e.described)
			at[part.Type], e.described = i, append(e.described, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type})
		}
		e.described[i].Name = part.Name
		name := part.Name
		if name == nil {
			name = new(string) // the default
		}
		if field := partOf(&e.entity, part.Type); field != nil {
			*field = name
		} else {
			e.err = msg.Errorf(kerr.InvalidRequest, "Unhandled client quota entity type: %s", part.Type)
		}
		if part.Name != nil && *part.Name == "" {
			e.err = msg.Errorf(kerr.InvalidRequest, "Empty %s not supported", part.Type)
		}
	}
	for _, op := range req.Ops {
		changed := msg.QuotaOp{Key: op.Key}
		if !op.Remove {
			changed.Value = &op.Value
			if math.IsInf(op.Value, 0) || math.IsNaN(op.Value) {
				e.err = msg.Errorf(kerr.InvalidRequest, "Quota %s must be a finite number", op.Key)
			}
		}
		e.ops = append(e.ops, changed)
	}
	return e
}
