package auth

import "github.com/troupe/troupe/actors/msg"

// linkMechanism marks the client of cluster links. A principal would not do, since a delegation token can have any owner.
const linkMechanism = "(cluster link)"

// NewLinkClient returns the client in whose name a node runs cluster links. It has every permission, and no quota.
func NewLinkClient() *Client {
	return &Client{Principal: Principal{Type: "Node", Name: "links"}, ID: "troupe-link", Mechanism: linkMechanism}
}

// IsLink reports whether a client is that of NewLinkClient.
func (c *Client) IsLink() bool { return c != nil && c.Mechanism == linkMechanism }

// reservedForLinks returns the operations that no ACL on a resource grants to a client. A client that changes the ledger can have a link
// delete any ACL, so that needs the permission to change ACLs.
func (r *Rules) reservedForLinks(c *Client, t msg.ACLResource, name string) operations {
	if t != msg.TopicACLResource || name != msg.LinkLedgerTopic ||
		r.operations(c, msg.ClusterACLResource, msg.ClusterACLName).has(msg.AlterOperation) {
		return 0
	}
	return everyOperation &^ setOf(msg.ReadOperation, msg.DescribeOperation, msg.DescribeConfigsOperation)
}
