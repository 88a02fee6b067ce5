package console

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/ops/deletion"
)

var nodeSettingRoutes = []route{
	{"GET settings", listNodeSettings},
	{"POST settings", changeNodeSettings},
	{"GET settings/value", previewValue},
}

// nodeSettingsBytes is the memory for all broker configs with their documentation.
const nodeSettingsBytes = 2 << 20

// NodeSettings is the answer to GET settings: the broker configs that are in force on one of the nodes.
type NodeSettings struct {
	Node     msg.NodeID   `json:"node"`
	Nodes    []msg.NodeID `json:"nodes"`
	Settings []Setting    `json:"settings"`
}

func (q *request) nodeIDs() (all []msg.NodeID) {
	for _, n := range q.console.o.Admin().Image().Nodes() {
		all = append(all, n.ID)
	}
	return all
}

// chosenNode returns the parameter node, or msg.NoNode without one. The request may also have the other parameters.
func (q *request) chosenNode(others ...string) (msg.NodeID, error) {
	query, err := q.query(append(others, "node")...)
	if err != nil || !query.Has("node") {
		return msg.NoNode, err
	}
	id, err := strconv.ParseInt(query.Get("node"), 10, 32)
	if err != nil || !slices.Contains(q.nodeIDs(), msg.NodeID(id)) {
		return msg.NoNode, fail(http.StatusNotFound, "invalid parameter node: got %.20q, want one of %v", query.Get("node"), q.nodeIDs())
	}
	return msg.NodeID(id), nil
}

// listNodeSettings describes the chosen node, or else this one.
func listNodeSettings(q *request) (any, error) {
	if err := q.require(rights.DescribeClusterConfigs, ""); err != nil {
		return nil, err
	}
	node, err := q.chosenNode()
	if err != nil {
		return nil, err
	}
	if node == msg.NoNode {
		node = q.console.o.Kafka().Node
	}
	if err := guard.Reserve(q.Context(), nodeSettingsBytes); err != nil {
		return nil, err
	}
	id := strconv.Itoa(int(node))
	list, err := q.describeSettings(msg.BrokerResource, id, "reading the configs of node "+id)
	return NodeSettings{Node: node, Nodes: q.nodeIDs(), Settings: list}, err
}

// changeNodeSettings sets broker configs of the chosen node, or else of all.
func changeNodeSettings(q *request) (any, error) {
	if err := q.console.o.Administers(q.Request); err != nil {
		return nil, errorAsRefusal(err)
	}
	if err := q.require(rights.AlterClusterConfigs, ""); err != nil {
		return nil, err
	}
	node, err := q.chosenNode(acceptLoss)
	if err != nil {
		return nil, err
	}
	var change deletion.Change
	if node != msg.NoNode {
		change.Node = new(int32(node))
	}
	return q.alterSettings(change, "changing the broker configs")
}
