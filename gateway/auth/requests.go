package auth

import "github.com/troupe/troupe/actors/msg"

// The requests of this file need several rights, or one of several. They are the same in every protocol.

// AllowsCreate reports whether a client may create a topic: that needs Create on the topic or on the cluster.
func (a *Authority) AllowsCreate(c *Client, topic string) bool {
	return a.Permits(c, msg.CreateOperation, msg.ClusterACLResource, msg.ClusterACLName) ||
		a.Allows(c, msg.CreateOperation, msg.TopicACLResource, topic)
}

// AllowsDelete reports whether a client may delete a topic: that needs Delete on the topic or, as All implies it, on the cluster.
func (a *Authority) AllowsDelete(c *Client, topic string) bool {
	return a.Permits(c, msg.DeleteOperation, msg.ClusterACLResource, msg.ClusterACLName) ||
		a.Allows(c, msg.DeleteOperation, msg.TopicACLResource, topic)
}

// AllowsProducerID reports whether a client may have a producer id without a transactional id: if it may write to any topic.
func (a *Authority) AllowsProducerID(c *Client) bool {
	return a.Permits(c, msg.IdempotentWriteOperation, msg.ClusterACLResource, msg.ClusterACLName) ||
		a.AllowsAny(c, msg.WriteOperation, msg.TopicACLResource)
}
