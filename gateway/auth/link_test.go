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
