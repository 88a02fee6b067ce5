package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListGroups (16) lists the groups that this node coordinates. Clients send it to every node.
//
// v1: throttle time; v3: flexible; v4: states, and a filter by state; v5: types, and a filter by type. Filters ignore
// case, and the filter by state also ignores surrounding spaces.
//
// While one of the node's coordinators is loading, the list would be incomplete, and the request fails with
// COORDINATOR_LOAD_IN_PROGRESS.
func init() {
	a := register(0, 5, (*Server).listGroups)
	a.maxElements = maxGroupFilters
	setAnswerSize(a, func(*Server, *kmsg.ListGroupsRequest) int { return groupListAnswerSize })
}

// maxGroupFilters bounds the states and types of a request, with which coordinators compare each group.
const maxGroupFilters = 100

func (s *Server) listGroups(c *conn.Call, req *kmsg.ListGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
	g := newGather(s, groupTimeout, func() {
		if c.Failed(resp.ErrorCode); resp.ErrorCode != 0 {
			resp.Groups = nil
		}
		slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
		c.Reply(resp)
	})
	for _, p := range s.hostedCoordinators(groupCoordinators) {
		q := &msg.ListGroups{}
		deliver := g.expect()
		s.postCoordinator(groupCoordinators, p, q, func(err error) {
			deliver(func() { addListedGroups(req, q, coordinatorError(err), resp) })
		})
	}
	g.seal()
}

// addListedGroups adds the groups of one coordinator. A partition that this node does not lead coordinates none,
// which is not an error.
func addListedGroups(req *kmsg.ListGroupsRequest, q *msg.ListGroups, err error, resp *kmsg.ListGroupsResponse) {
	if err != nil && msg.Code(err) != kerr.NotCoordinator.Code {
		resp.ErrorCode = msg.Code(err)
		return
	}
	var states []string
	for _, s := range req.StatesFilter {
		states = append(states, strings.TrimSpace(s))
	}
	for _, l := range q.Groups {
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
