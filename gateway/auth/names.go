package auth

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

// OperationName returns an operation as Kafka's documentation writes it, such as DescribeConfigs.
func OperationName(op msg.ACLOperation) string {
	name := ""
	for word := range strings.SplitSeq(kmsg.ACLOperation(op).String(), "_") {
		name += word[:1] + strings.ToLower(word[1:])
	}
	return name
}

// ResourceName returns a type of resource as documentation and messages name it, such as "transactional id".
func ResourceName(t msg.ACLResource) string {
	return map[msg.ACLResource]string{
		msg.TopicACLResource: "topic", msg.GroupACLResource: "group", msg.ClusterACLResource: "cluster",
		msg.TransactionalIDACLResource: "transactional id", msg.DelegationTokenACLResource: "token", msg.UserACLResource: "user",
	}[t]
}

// PermissionName names an operation on a resource with the constants of Kafka's protocol, such as "READ on TOPIC orders".
func PermissionName(op msg.ACLOperation, t msg.ACLResource, name string) string {
	return kmsg.ACLOperation(op).String() + " on " + kmsg.ACLResourceType(t).String() + " " + name
}
