package controller

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

// unenforcedOverrides would protect a node if it applied them.
var unenforcedOverrides = []struct{ key, value string }{
	{"ssl.client.auth", "required"},
	{"ssl.truststore.location", "new-ca.pem"},
	{"sasl.enabled.mechanisms", "SCRAM-SHA-512"},
	{"sasl.jaas.config", `PlainLoginModule required user_ann="new";`},
	{"listeners", "SASL_SSL://:9094"},
	{"listener.security.protocol.map", "PLAINTEXT:SASL_SSL"},
	{"authorizer.mode", "on"},
}

func alterFirstNode(image *metadata.Image, op msg.ConfigOp) error {
	a := &msg.AlteredResource{Type: msg.BrokerResource, Name: "1", Ops: []msg.ConfigOp{op}}
	(&core{image: image}).newRound().decide(&msg.AlterConfigs{Resources: []*msg.AlteredResource{a}})
	return a.Err
}

func TestAuthorizerModeIsRejectedForOneNode(t *testing.T) {
	err := alterFirstNode(metadatatest.New(t).Nodes(1).Image(), msg.ConfigOp{Name: "authorizer.mode", Value: new("on")})
	if want := "for all nodes"; msg.Code(err) != kerr.InvalidRequest.Code || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want INVALID_REQUEST with %q", err, want)
	}
}

func TestUnenforcedOverrideIsNotDescribedAndCanBeDeleted(t *testing.T) {
	for _, o := range unenforcedOverrides {
		image := metadatatest.New(t).Nodes(1).Apply(metadata.SetConfig(msg.BrokerResource, "1", o.key, o.value)).Image()
		got := configs.Resolve(msg.BrokerResource, o.key, configs.Node{ID: 1}.Broker(image)).Source
		if got != configs.Default {
			t.Errorf("%s: got the source %v, want %v", o.key, got, configs.Default)
		}
		err := alterFirstNode(image, msg.ConfigOp{Name: o.key, Kind: msg.ConfigDelete})
		if err != nil {
			t.Errorf("deleting %s: got %v, want no error", o.key, err)
		}
	}
}
