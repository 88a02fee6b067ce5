package kafka

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// UpdateFeatures (57) changes the levels of the cluster's features (KIP-584).
//
// v1: the upgrade type, and validation only; v2: no results for single features.
//
// share.version can be 1 or 2, and dead letters work at both.
// transaction.version tells clients which protocol to use; as in Kafka, nodes serve both at any level,
// by the version of each request. The level is stored as the broker config of that name. An invalid update fails the whole request with
// INVALID_UPDATE_VERSION.
func init() { register(0, 2, (*Server).updateFeatures) }

// feature is a feature of the cluster, as ApiVersions lists it.
type feature struct {
	name string
	// level is the finalized level. Those from lowest to highest are supported.
	lowest, level, highest int16
}

// features returns the features of the cluster.
func (s *Server) features(image *metadata.Image) []feature {
	node := s.configs.Node()
	return []feature{
		{name: "group.version", lowest: 1, level: 1, highest: 1}, // KIP-848
		{name: configs.TransactionVersion, lowest: 0, level: node.FeatureVersion(image, configs.TransactionVersion),
			highest: int16(msg.TransactionV2)}, // KIP-890
		{name: configs.ShareVersion, lowest: 1, level: node.FeatureVersion(image, configs.ShareVersion), highest: 2}, // KIP-932, KIP-1191
		{name: "streams.version", lowest: 1, level: 1, highest: 1},                                                   // KIP-1071
	}
}

// featuresEpoch returns the epoch of the finalized features. Clients use the features with the highest epoch that they have
// seen, so it follows the metadata log, as in Kafka. It begins at 4, as in release 0.9.0, and must never fall.
func featuresEpoch(image *metadata.Image) int64 { return 4 + image.Offset() }

// The upgrade types.
const (
	upgrade         = 1
	safeDowngrade   = 2
	unsafeDowngrade = 3
)

func (s *Server) updateFeatures(c *conn.Call, req *kmsg.UpdateFeaturesRequest) {
	reply := func(err error) {
		resp := req.ResponseKind().(*kmsg.UpdateFeaturesResponse)
		resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
		for i := 0; err == nil && i < len(req.FeatureUpdates); i++ {
			resp.Results = append(resp.Results, kmsg.UpdateFeaturesResponseResult{Feature: req.FeatureUpdates[i].Feature})
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	}
	features := s.features(s.Image())
	levels := map[string]int16{}
	for i := range req.FeatureUpdates {
		u := &req.FeatureUpdates[i]
		if err := checkFeature(features, req.Version, u); err != nil {
			reply(err)
			return
		}
		if u.Feature == configs.TransactionVersion || u.Feature == configs.ShareVersion {
			levels[u.Feature] = u.MaxVersionLevel
		}
	}
	if len(levels) == 0 {
		reply(nil)
		return
	}
	s.storeFeatures(c, req, levels, reply)
}

// storeFeatures stores levels. It also stores those that this node knows, since its image may lag.
func (s *Server) storeFeatures(c *conn.Call, req *kmsg.UpdateFeaturesRequest, levels map[string]int16, done func(error)) {
	build := func() *msg.AlterConfigs {
		defaults := &msg.AlteredResource{Type: msg.BrokerResource}
		for _, name := range slices.Sorted(maps.Keys(levels)) {
			defaults.Ops = append(defaults.Ops, msg.ConfigOp{Kind: msg.ConfigSet, Name: name, Value: new(strconv.Itoa(int(levels[name])))})
		}
		return &msg.AlterConfigs{ValidateOnly: req.ValidateOnly, Resources: []*msg.AlteredResource{defaults}}
	}
	askController(s, c.Client(), requestTimeout(req.TimeoutMillis), build, func(q *msg.AlterConfigs, requestErr error) {
		done(itemError(requestErr, func() error { return q.Resources[0].Err }))
	})
}

// checkFeature applies Kafka's rules to an update.
func checkFeature(features []feature, version int16, u *kmsg.UpdateFeaturesRequestFeatureUpdate) error {
	kind, level := u.UpgradeType, u.MaxVersionLevel
	if version == 0 {
		if kind = upgrade; u.AllowDowngrade {
			kind = safeDowngrade
		}
	}
	i := slices.IndexFunc(features, func(f feature) bool { return f.name == u.Feature })
	switch {
	case kind < upgrade || kind > unsafeDowngrade:
		return invalidUpdate(u.Feature, level, "the upgrade type is not one of 1, 2 and 3")
	case i < 0:
		return invalidUpdate(u.Feature, level, "the cluster has no such feature")
	case level < features[i].lowest || level > features[i].highest:
		return invalidUpdate(u.Feature, level, fmt.Sprintf("want a level from %d to %d", features[i].lowest, features[i].highest))
	case level < features[i].level && kind == upgrade:
		return invalidUpdate(u.Feature, level, "that is below the current level: request a downgrade")
	case level > features[i].level && kind != upgrade:
		return invalidUpdate(u.Feature, level, "that is above the current level: request an upgrade")
	}
	return nil
}

func invalidUpdate(feature string, level int16, why string) error {
	return msg.Errorf(kerr.InvalidUpdateVersion, "updating feature %.255q to level %d: %s", feature, level, why)
}
