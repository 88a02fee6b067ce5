package kafka

import (
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeConfigs (32) returns all configs of topics, brokers and groups: value, source, type, synonyms,
// documentation.
//
//	v1    the source instead of "is default", synonyms (KIP-226)
//	v3    type and documentation (KIP-569)
//	v4    flexible
//
// A broker is identified by its id. Only that broker knows its static configs, so the id of another one is rejected.
// The empty name means the cluster-wide dynamic defaults, of which only those that are set are returned, as in Kafka.
//
// A broker has one logger, root (KIP-412). A resource that is named twice is described once.
func init() {
	setAnswerSize(register(1, 4, (*Server).describeConfigs),
		func(_ *Server, req *kmsg.DescribeConfigsRequest) int {
			return len(req.Resources)*configsAnswerSize + reportSize(req) + schemaPageSize(req)
		})
}

// maxDescribedBytes bounds the memory for the configs in one response. That is enough for about 25,000 topics.
const maxDescribedBytes = 256 << 20

var errTooManyConfigs error = msg.Errorf(kerr.InvalidRequest,
	"the configs of the request's earlier resources take more than %d MiB: describe fewer in one request", maxDescribedBytes>>20)

// describedSize estimates the memory for a config in a response, decoded and encoded.
func describedSize(c *kmsg.DescribeConfigsResponseResourceConfig) int {
	each := 128 + 2*(len(c.Name)+len(orEmpty(c.Value)))
	return 64 + each*(1+len(c.ConfigSynonyms)) + 2*len(orEmpty(c.Documentation))
}

func (s *Server) describeConfigs(c *conn.Call, req *kmsg.DescribeConfigsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	type resource struct {
		kind kmsg.ConfigResourceType
		name string
	}
	req.Resources = dedupe(req.Resources, func(r kmsg.DescribeConfigsRequestResource) resource {
		return resource{r.ResourceType,
			r.ResourceName}
	})
	size := 0
	for i := range req.Resources {
		r := &req.Resources[i]
		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
		values, err := []configs.Value(nil), errTooManyConfigs
		_, stored := findTag(&r.UnknownTags, model.StoredConfigsTag)
		switch {
		case size > maxDescribedBytes:
		case stored && r.ResourceType == kmsg.ConfigResourceTypeBroker:
			values, err = s.storedConfigs(r.ResourceName), nil
		default:
			values, err = s.configsOf(msg.ResourceType(r.ResourceType), r.ResourceName)
		}
		out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err)
		for _, v := range values {
			if len(r.ConfigNames) == 0 || slices.Contains(r.ConfigNames, v.Key.Name) {
				out.Configs = append(out.Configs, describeConfig(v, req))
				size += describedSize(&out.Configs[len(out.Configs)-1])
			}
		}
		resp.Resources = append(resp.Resources, out)
	}
	s.addReport(c, req, resp)
	if !s.replyWithSchemas(c, req, resp) {
		c.Reply(resp)
	}
}

// configsOf returns the configs in force for one resource.
func (s *Server) configsOf(t msg.ResourceType, name string) ([]configs.Value, error) {
	image := s.Image()
	switch t {
	case msg.TopicResource:
		if _, ok := image.Topic(name); !ok {
			return nil, msg.Errorf(missingTopicError(name), "describe the configs of topic %q: there is no such topic", name)
		}
		return configs.Describe(t, s.configs.Node().Topic(image, name)), nil
	case msg.GroupResource:
		if name == "" {
			return nil, msg.Errorf(kerr.InvalidRequest, "describe the configs of a group: its id is empty")
		}
		return configs.Describe(t, s.configs.Node().Group(image, name)), nil
	case msg.BrokerResource:
		return s.brokerConfigs(name)
	case brokerLoggerResource:
		return s.describeLoggers(name)
	}
	return nil,
		msg.Errorf(kerr.InvalidRequest,
			"describe the configs of resource type %d: topics (2), brokers (4), their loggers (8) and groups (32) have configs here", t)
}

func (s *Server) brokerConfigs(name string) ([]configs.Value, error) {
	if name == "" {
		return s.storedConfigs(name), nil
	}
	if name != strconv.Itoa(int(s.Node)) {
		return nil, msg.Errorf(kerr.InvalidRequest, "describe the configs of broker %q at broker %d: ask that broker", name, s.Node)
	}
	return configs.Describe(msg.BrokerResource, s.configs.Node().Broker(s.Image())), nil
}

// storedConfigs returns the dynamic configs of a node, or without a name those of the cluster.
func (s *Server) storedConfigs(node string) []configs.Value {
	image := s.Image()
	layers := configs.Layers{Cluster: image.Overrides(msg.BrokerResource, "")}
	if node != "" {
		layers.Own = image.Overrides(msg.BrokerResource, node)
	}
	all := configs.Describe(msg.BrokerResource, layers)
	return slices.DeleteFunc(all, func(v configs.Value) bool { return v.Source == configs.Default })
}

func describeConfig(v configs.Value, req *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	out := kmsg.NewDescribeConfigsResponseResourceConfig()
	out.Name, out.Value, out.ReadOnly, out.IsSensitive = v.Key.Name, v.Value, v.Key.ReadOnly, v.Key.Sensitive
	out.Source, out.ConfigType = kmsg.ConfigSource(v.Source), kmsg.ConfigType(v.Key.Type)
	out.IsDefault = v.Source == configs.Default
	if req.IncludeSynonyms {
		for _, syn := range v.Synonyms {
			synonym := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			synonym.Name, synonym.Value, synonym.Source = syn.Name, syn.Value, kmsg.ConfigSource(syn.Source)
			out.ConfigSynonyms = append(out.ConfigSynonyms, synonym)
		}
	}
	if req.IncludeDocumentation {
		doc := v.Key.Doc
		if v.Key.Effect != "" {
			doc += " " + v.Key.Effect
		}
		out.Documentation = &doc
	}
	return out
}
