package access

import (
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// Operators grant what troupe acl refused lists, so it must not list a permission that no message has needed.
func TestOnlyDelayedMessagesAreDeniedTheStagingTopic(t *testing.T) {
	cluster := metadatatest.New(t).Nodes(1).Topic("jobs", msg.TopicID{1}, 1, 1).Apply(
		metadata.SetConfig(msg.TopicResource, "jobs", msg.DelaySourceConfig, "jobs.delayed"),
		metadata.ACLCreated{ACL: msg.ACL{Resource: msg.TopicACLResource, Pattern: msg.LiteralACLPattern, Name: "jobs",
			Principal: "User:ann", Host: "*", Operation: msg.WriteOperation, Permission: msg.AllowPermission}})
	image := cluster.Image()
	current := func() *metadata.Image { return image }
	authority, err := auth.New(auth.Options{Image: current, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"authorizer.mode": "record"}})
	if err != nil {
		t.Fatal(err)
	}
	authority.Apply(image)
	acc := annsAccount(t)
	acc.api.o.Authority, acc.api.o.Image, acc.image = authority, current, image
	const subject = "troupe.jobs"
	acc.grants[subject] = acc.decide(subject)
	acc.grants[subject].pass = func(*account, *wire.Message) {}

	acc.receive(&wire.Message{Subject: []byte(subject)})
	if got := authority.Refusals(); len(got) != 0 {
		t.Errorf("without a due time: got the denials %+v, want none", got)
	}
	acc.receive(&wire.Message{Subject: []byte(subject), Header: []byte("NATS/1.0\r\n" + protocol.DelayMillis + ": 1\r\n\r\n")})
	if got := authority.Refusals(); len(got) != 1 || got[0].Name != "jobs.delayed" {
		t.Errorf("with a due time: got the denials %+v, want one of jobs.delayed", got)
	}
}
