package kafka

import (
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListGroups (16) lists the groups that this node coordinates. Clients send it to every node.
//
// v1: throttle time; v3: flexible; v4: states, and a filter by state; v5: types, and a filter by type. Filters ignore
// case, and the filter by state also ignores surrounding spaces.
//
// While one of the node's coordinators is loading, the list would be incomplete, and the request fails with
// COORDINATOR_LOAD_IN_PROGRESS. If one is moving, lacks its lease or does not respond in time, it fails with COORDINATOR_NOT_AVAILABLE. As
// in Kafka, no node lists the groups of a coordinator that has no leader. A client can find that out with model.CoverageTag.
func init() {
	a := register(0, 5, (*Server).listGroups)
	a.maxElements = maxGroupFilters
	setAnswerSize(a, func(*Server, *kmsg.ListGroupsRequest) int { return groupListAnswerSize })
}

// maxGroupFilters bounds the states and types of a request, with which coordinators compare each group.
const maxGroupFilters = 100

func (s *Server) listGroups(c *conn.Call, req *kmsg.ListGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
	s.Broker.LocalRouter().ListGroupsWithCoverage(false, groupTimeout, func(all []msg.ListedGroup, covered []byte, failures []error) {
		if _, wanted := findTag(&req.UnknownTags, model.CoverageTag); wanted {
			resp.UnknownTags.Set(model.CoverageTag, covered)
		}
		if resp.ErrorCode = listErrorCode(failures); resp.ErrorCode == 0 {
			addListedGroups(req, all, resp)
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}

// listErrorCode returns the error of a list that lacks what some coordinators have, or 0 if it is complete.
func listErrorCode(failures []error) int16 {
	switch {
	case len(failures) == 0:
		return 0
	case errors.Is(failures[0], kerr.RequestTimedOut):
		return kerr.CoordinatorNotAvailable.Code // clients retry on this one
	}
	return msg.Code(failures[0])
}

// addListedGroups adds the groups that match the request's filters.
func addListedGroups(req *kmsg.ListGroupsRequest, all []msg.ListedGroup, resp *kmsg.ListGroupsResponse) {
	var states []string
	for _, s := range req.StatesFilter {
		states = append(states, strings.TrimSpace(s))
	}
	for _, l := range all {
		if !matchesFilter(states, l.State) || !matchesFilter(req.TypesFilter, l.Type) {
			continue
		}
		out := kmsg.NewListGroupsResponseGroup()
		out.Group, out.ProtocolType, out.GroupState, out.GroupType = l.ID, l.ProtocolType, l.State, l.Type
		resp.Groups = append(resp.Groups, out)
	}
}

// matchesFilter reports whether a filter contains a value. An empty filter accepts every value.
func matchesFilter(filter []string, value string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
}
