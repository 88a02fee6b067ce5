//go:build e2e

package conformance

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

func TestStreamsGroupsActWithTheClientsPermissions(t *testing.T) {
	node := process.Start(t, process.Args("--set", "authorizer.mode=on", "--set", "allow.everyone.if.no.acl.found=true"))
	s := &streamsScript{t: t, w: dial(t, node.Bootstrap)}
	if err := s.w.conn.SetDeadline(time.Now().Add(5 * time.Minute)); err != nil {
		t.Fatal(err)
	}
	const allow, deny = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny
	acl := func(permission kmsg.ACLPermissionType, op kmsg.ACLOperation, kind kmsg.ACLResourceType, resource string) {
		req := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kind, ResourceName: resource,
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:ANONYMOUS", Host: "*", Operation: op,
			PermissionType: permission}}}
		expect(t, "adding an ACL", ask[*kmsg.CreateACLsResponse](s.w, req).Results[0].ErrorCode, nil)
	}
	createTopic(t, s.w, "two", 2, nil)
	s.begin("app")
	acl(allow, kmsg.ACLOperationAlter, kmsg.ACLResourceTypeCluster, "kafka-cluster")
	acl(allow, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "log")
	a := s.join("", "a", changelog(kmsg.TopicInfo{Topic: "log"}))
	if got, want := fields(s.beat("", a).Status), "missing: log; Unauthorized to CREATE on topics log."; !strings.Contains(got, want) {
		t.Fatalf("got the status %s, want %s", got, want)
	}
	acl(allow, kmsg.ACLOperationCreate, kmsg.ACLResourceTypeTopic, "log")
	poll.Until(s.t, "active tasks", func() bool { return len(s.beat("", a).ActiveTasks) > 0 })

	acl(deny, kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "log")
	poll.Until(s.t, "the denial", func() bool { return s.beat("", a).ErrorCode == kerr.TopicAuthorizationFailed.Code })
	if g := s.describe(""); g.ErrorCode != kerr.TopicAuthorizationFailed.Code || g.Topology != nil || len(g.Members) > 0 {
		t.Errorf("got the description %+v, want only TOPIC_AUTHORIZATION_FAILED", g)
	}
}
