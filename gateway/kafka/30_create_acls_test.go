package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
)

// A controller of an earlier release does not know the request.
func TestACLsChangeOnlyOnceAllNodesKnowThem(t *testing.T) {
	env := newTestEnvOf(t, metadatatest.AtLevel(t, metadata.SecurityLevel-1))
	server, addr := env.startServer(env.withRights, func(o *Options) {
		o.At = func(_ msg.NodeID, name string) msg.Target {
			t.Errorf("%s was asked", name)
			return failWith(kerr.InvalidRequest)
		}
	})
	c := dialAs(server, addr, t, auth.User("root"))
	create := kmsg.NewPtrCreateACLsRequest()
	create.Version, create.Creations = 3, make([]kmsg.CreateACLsRequestCreation, 1)
	if got := roundTrip[*kmsg.CreateACLsResponse](c, create); got.Results[0].ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("created: %+v, want UNSUPPORTED_VERSION", got)
	}
	remove := kmsg.NewPtrDeleteACLsRequest()
	remove.Version, remove.Filters = 3, make([]kmsg.DeleteACLsRequestFilter, 1)
	if got := roundTrip[*kmsg.DeleteACLsResponse](c, remove); got.Results[0].ErrorCode != kerr.UnsupportedVersion.Code {
		t.Errorf("deleted: %+v, want UNSUPPORTED_VERSION", got)
	}
}
