package kafka

import (
	"encoding/json"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/rights"
)

func TestHashesOfPasswordsNeedAnEnforcedPermission(t *testing.T) {
	for name, tt := range map[string]struct {
		mode    string
		granted *rights.Rule
		asks    bool
		err     error
		hashes  int
	}{
		"Alter":            {"on", rights.AdministerCluster, true, nil, 2},
		"not asked for":    {"on", rights.AdministerCluster, false, nil, 0},
		"Describe":         {"on", rights.InspectCluster, true, kerr.ClusterAuthorizationFailed, 0},
		"ACLs are off":     {"off", rights.AdministerCluster, true, kerr.SecurityDisabled, 0},
		"ACLs only record": {"record", rights.AdministerCluster, true, kerr.SecurityDisabled, 0},
	} {
		t.Run(name, func(t *testing.T) {
			env := newTestEnv(t)
			_, authority, addr := env.startSecure(clock.System(), map[string]string{"authorizer.mode": tt.mode})
			env.apply(metadata.ACLCreated{ACL: allow(tt.granted, "")})
			authority.Apply(env.Image())
			c := dial(t, addr)
			roundTrip[*kmsg.SASLHandshakeResponse](c, newHandshake(1, "PLAIN"))
			roundTrip[*kmsg.SASLAuthenticateResponse](c, newToken("\x00ann\x00secret"))
			q := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
			if tt.asks {
				q.UnknownTags.Set(msg.StoredCredentialsTag, nil)
			}
			r := roundTrip[*kmsg.DescribeUserSCRAMCredentialsResponse](c, q)
			var hashes []msg.ScramCredential
			r.UnknownTags.Each(func(_ uint32, value []byte) {
				if err := json.Unmarshal(value, &hashes); err != nil {
					t.Errorf("got %v for the field %q, want JSON", err, value)
				}
			})
			if err := kerr.ErrorForCode(r.ErrorCode); err != tt.err || len(hashes) != tt.hashes {
				t.Errorf("got %d hashes and %v, want %d and %v", len(hashes), err, tt.hashes, tt.err)
			}
		})
	}
}
