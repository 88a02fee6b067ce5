package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeClientQuotas (48) lists the quotas of the entities that a filter selects (KIP-546).
//
//	v1    flexible
func init() {
	a := register(0, 1, (*Server).describeQuotas)
	setAnswerSize(a, func(s *Server, _ *kmsg.DescribeClientQuotasRequest) int {
		return s.Image().Security().Size() * securityAnswerSize
	})
}

// The types of quota entities.
const (
	userEntity     = "user"
	clientIDEntity = "client-id"
	addressEntity  = "ip"
)

// The ways in which a filter's component matches.
const (
	exactMatch   = 0
	defaultMatch = 1
	anyMatch     = 2
)

func (s *Server) describeQuotas(c *conn.Call, req *kmsg.DescribeClientQuotasRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{} // Java's client fails on null
	if err := checkQuotaFilter(req); err != nil {
		resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	var last metadata.Quota
	for _, q := range s.Image().Security().Quotas() {
		if !matchesQuotaFilter(req, &q.Entity) {
			continue
		}
		if len(resp.Entries) == 0 || !q.Entity.Equal(&last.Entity) {
			resp.Entries = append(resp.Entries, kmsg.DescribeClientQuotasResponseEntry{Entity: describedEntity(&q.Entity)})
		}
		last = q
		of := &resp.Entries[len(resp.Entries)-1]
		of.Values = append(of.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: q.Key, Value: q.Value})
	}
	c.Reply(resp)
}

// partOf returns the field of an entity that has a type, or nil if there is no such type.
func partOf(e *msg.QuotaEntity, kind string) **string {
	switch kind {
	case userEntity:
		return &e.User
	case clientIDEntity:
		return &e.ClientID
	case addressEntity:
		return &e.IP
	}
	return nil
}

func checkQuotaFilter(req *kmsg.DescribeClientQuotasRequest) error {
	var seen msg.QuotaEntity
	for i := range req.Components {
		c := &req.Components[i]
		part := partOf(&seen, c.EntityType)
		switch {
		case c.EntityType == "":
			return msg.Errorf(kerr.InvalidRequest, "Invalid empty entity type.")
		case part == nil:
			return msg.Errorf(kerr.UnsupportedVersion, "Unsupported entity type %s", c.EntityType)
		case *part != nil:
			return msg.Errorf(kerr.InvalidRequest, "Entity type %s cannot appear more than once in the filter.", c.EntityType)
		case c.MatchType < exactMatch || c.MatchType > anyMatch:
			return msg.Errorf(kerr.InvalidRequest, "Unknown match type %d", c.MatchType)
		case (c.MatchType == exactMatch) != (c.Match != nil):
			return msg.Errorf(kerr.InvalidRequest, "A name belongs to an exact match, and to no other: match type %d", c.MatchType)
		}
		*part = &c.EntityType
	}
	if seen.IP != nil && (seen.User != nil || seen.ClientID != nil) {
		return msg.Errorf(kerr.InvalidRequest,
			"Invalid entity filter component combination: an IP can't be combined with a user or a client id.")
	}
	return nil
}

// matchesQuotaFilter reports whether a valid filter selects an entity. A strict filter names all parts of the entity.
func matchesQuotaFilter(req *kmsg.DescribeClientQuotasRequest, e *msg.QuotaEntity) bool {
	for _, c := range req.Components {
		name := *partOf(e, c.EntityType)
		switch {
		case name == nil:
			return false
		case c.MatchType == exactMatch && (*name != *c.Match || *name == ""):
			return false
		case c.MatchType == defaultMatch && *name != "":
			return false
		}
	}
	return !req.Strict || len(describedEntity(e)) == len(req.Components)
}

func describedEntity(e *msg.QuotaEntity) []kmsg.DescribeClientQuotasResponseEntryEntity {
	var parts []kmsg.DescribeClientQuotasResponseEntryEntity
	for _, kind := range []string{userEntity, clientIDEntity, addressEntity} {
		if name := *partOf(e, kind); name != nil {
			part := kmsg.DescribeClientQuotasResponseEntryEntity{Type: kind, Name: name}
			if *name == "" {
				part.Name = nil // the default
			}
			parts = append(parts, part)
		}
	}
	return parts
}
