package auth

import (
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

func TestPermissionsOfLinksComeFromTheMechanismAlone(t *testing.T) {
	const write, topic = msg.WriteOperation, msg.TopicACLResource
	test, link := newPolicyTest(t, nil), NewLinkClient()
	test.setMode(On)
	test.apply(metadata.ACLCreated{ACL: deny(link.Principal.String(), write, msg.LiteralACLPattern, "*")})
	for name, c := range map[string]struct {
		client *Client
		want   bool
	}{
		"the link":                    {link, true},
		"its principal and client id": {&Client{Principal: link.Principal, ID: link.ID}, false},
		"a token of its principal":    {&Client{Principal: link.Principal, Mechanism: Plain, TokenID: "t"}, false},
		"the mechanism as a name":     {&Client{Principal: User(link.Mechanism), ID: link.Mechanism, Mechanism: Plain}, false},
	} {
		got := [...]bool{c.client.IsLink(), test.Allows(c.client, write, topic, "orders"), test.AllowsAny(c.client, write, topic),
			test.Allows(c.client, msg.AlterOperation, msg.ClusterACLResource, msg.ClusterACLName)}
		if got != [...]bool{c.want, c.want, c.want, c.want} {
			t.Errorf("%s: got %v for IsLink, Write on a topic, Write on any, and Alter on the cluster, want all %v", name, got, c.want)
		}
	}
	if got := (*Client)(nil).IsLink(); got {
		t.Errorf("IsLink of no client: got %v, want false", got)
	}
}

func TestOnlyLinksAndAdministratorsChangeTheLedgerOfLinks(t *testing.T) {
	const topic = msg.TopicACLResource
	test, root := newPolicyTest(t, nil), &Client{Principal: User("root")}
	test.setMode(On)
	administers := allow("User:root", msg.AlterOperation, msg.LiteralACLPattern, msg.ClusterACLName)
	administers.Resource = msg.ClusterACLResource
	test.apply(metadata.ACLCreated{ACL: administers},
		metadata.ACLCreated{ACL: allow("User:*", msg.AllOperations, msg.LiteralACLPattern, "*")})
	all, reads := int32(operationsOf[topic]), int32(setOf(msg.ReadOperation, msg.DescribeOperation, msg.DescribeConfigsOperation))
	for _, c := range []struct {
		client *Client
		topic  string
		want   int32
	}{{ann, "orders", all}, {ann, "__troupe_link", reads}, {root, "__troupe_link", all}, {NewLinkClient(), "__troupe_link", all}} {
		if got := test.AuthorizedOperations(c.client, topic, c.topic); got != c.want {
			t.Errorf("%s on %s: got the operations %b, want %b", c.client.Principal, c.topic, got, c.want)
		}
	}
}
