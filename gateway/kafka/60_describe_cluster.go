package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeCluster (60) returns the cluster's id, its controller and its nodes (KIP-700).
//
//	v1    endpoint type: 1 for brokers, 2 for controllers, which have no listeners here (KIP-919); no others exist
//	v2    fenced brokers on request (KIP-1073)
func init() { register(0, 2, (*Server).describeCluster) }

func (s *Server) describeCluster(c *conn.Call, req *kmsg.DescribeClusterRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeClusterResponse)
	resp.EndpointType = req.EndpointType
	image := s.Image()
	resp.ClusterID, resp.ControllerID = image.ClusterID(), s.controllerID(image, c.Listener)
	if err := checkEndpointType(req); err != nil {
		resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
		c.Reply(resp)
		return
	}
	for _, n := range image.Nodes() {
		end, listens := endpointOf(n, c.Listener)
		if !listens || n.Fenced && !req.IncludeFencedBrokers {
			continue
		}
		b := kmsg.NewDescribeClusterResponseBroker()
		b.NodeID, b.Host, b.Port, b.Rack = n.ID, end.Host, end.Port, rackOf(n)
		b.IsFenced = n.Fenced
		resp.Brokers = append(resp.Brokers, b)
	}
	if req.IncludeClusterAuthorizedOperations {
		resp.ClusterAuthorizedOperations = rights.ClusterOperations(s.Authority, c.Client())
	}
	c.Reply(resp)
}

// Endpoint types.
const (
	brokerEndpoint     = 1
	controllerEndpoint = 2
)

func checkEndpointType(req *kmsg.DescribeClusterRequest) error {
	switch {
	case req.Version == 0 || req.EndpointType == brokerEndpoint:
		return nil
	case req.EndpointType == controllerEndpoint:
		return msg.Errorf(kerr.MismatchedEndpointType, "this listener serves brokers, not controllers: use endpoint type %d",
			brokerEndpoint)
	}
	return msg.Errorf(kerr.UnsupportedEndpointType, "there is no endpoint type %d", req.EndpointType)
}
