package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ApiVersions (18) lists the APIs that this server implements, and their versions.
//
// v0-2: the list; v1 adds the throttle time.
// v3 (KIP-511): the client sends its name and version; the request is flexible, but the reply's header never is.
// v4 (KIP-896): features may have a lowest version of 0.
// v5 (KIP-1242): the client may name the cluster and node that it expects, and gets REBOOTSTRAP_REQUIRED from another.
//
// An unsupported version gets the v0 response, UNSUPPORTED_VERSION and this API's own version range, so that
// the client can retry (KIP-511). The features are those of UpdateFeatures (57_update_features.go).
func init() {
	a := register(0, 5, (*Server).apiVersions)
	a.otherVersions = unknownApiVersions(a)
}

func (s *Server) apiVersions(c *conn.Call, req *kmsg.ApiVersionsRequest) {
	resp := req.ResponseKind().(*kmsg.ApiVersionsResponse)
	image := s.Image()
	switch {
	case c.Version >= 3 && !(validSoftwareName(req.ClientSoftwareName) && validSoftwareName(req.ClientSoftwareVersion)),
		c.Version >= 5 && (req.ClusterID == nil) != (req.NodeID == -1):
		resp.ErrorCode = kerr.InvalidRequest.Code
	case req.ClusterID != nil && (*req.ClusterID != image.ClusterID() || req.NodeID != s.Node):
		resp.ErrorCode = kerr.RebootstrapRequired.Code
	}
	if resp.ErrorCode != 0 {
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	c.Connection().SetLibrary(req.ClientSoftwareName, req.ClientSoftwareVersion)
	observeClient(c)
	resp.ApiKeys = advertisedAPIs()
	resp.FinalizedFeaturesEpoch = featuresEpoch(image)
	for _, f := range s.features(image) {
		lowest := f.lowest
		if c.Version < 4 && lowest == 0 {
			lowest = 1 // some older clients reject a range that begins with 0
		}
		resp.SupportedFeatures = append(resp.SupportedFeatures,
			kmsg.ApiVersionsResponseSupportedFeature{Name: f.name, MinVersion: lowest, MaxVersion: f.highest})
		if f.level > 0 { // a disabled feature is not listed
			resp.FinalizedFeatures = append(resp.FinalizedFeatures,
				kmsg.ApiVersionsResponseFinalizedFeature{Name: f.name, MinVersionLevel: f.level, MaxVersionLevel: f.level})
		}
	}
	if _, tagged := findTag(&req.UnknownTags, model.WorkerTag); tagged && image.Level() >= metadata.WorkerTagLevel {
		resp.UnknownTags.Set(model.WorkerTag, nil)
	}
	c.Reply(resp)
}

// advertisedAPIs returns the APIs that are served, with their versions.
func advertisedAPIs() []kmsg.ApiVersionsResponseApiKey {
	keys := make([]kmsg.ApiVersionsResponseApiKey, 0, len(apis))
	for _, a := range apis {
		if a != nil {
			keys = append(keys, kmsg.ApiVersionsResponseApiKey{ApiKey: a.key, MinVersion: a.advertisedMin, MaxVersion: a.max})
		}
	}
	return keys
}

// validSoftwareName reports whether s matches Kafka's pattern [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
func validSoftwareName(s string) bool {
	for i := range len(s) {
		b := s[i]
		letter := b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9'
		inside := i > 0 && i < len(s)-1 && (b == '-' || b == '.')
		if !letter && !inside {
			return false
		}
	}
	return s != ""
}

// flexibleApiVersions is the first version of ApiVersions whose request header has tagged fields.
const flexibleApiVersions = 3

// unknownApiVersions answers requests in versions beyond those implemented. Their bodies can't be parsed, but their
// headers can.
func unknownApiVersions(known *api) *conn.API {
	return &conn.API{
		Key: known.key, Name: known.name, MaxBytes: known.maxBytes,
		Decode: func(version int16, rest []byte) (req kmsg.Request, err error) {
			if version >= flexibleApiVersions {
				_, err = conn.SkipTags(rest)
			}
			return nil, err
		},
		Serve: func(c *conn.Call) {
			resp := kmsg.NewPtrApiVersionsResponse()
			resp.ErrorCode = kerr.UnsupportedVersion.Code
			resp.ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: known.key, MinVersion: known.min, MaxVersion: known.max}}
			c.Failed(resp.ErrorCode)
			c.Reply(resp)
		},
	}
}
