package kafka

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rs/zerolog"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// rootLogger is a node's only broker logger (KIP-412).
var rootLogger = &configs.Key{Name: "root", Type: configs.String, Doc: "The node's log level, until it restarts."}

var logLevels = []string{"TRACE", "DEBUG", "INFO", "WARN", "ERROR", "FATAL"}

func (s *Server) checkLoggersNode(name string) error {
	if name != strconv.Itoa(int(s.Node)) {
		return msg.Errorf(kerr.InvalidRequest, "the loggers of broker %.50q are not at broker %d: send the request there", name, s.Node)
	}
	return nil
}

func (s *Server) describeLoggers(node string) ([]configs.Value, error) {
	if err := s.checkLoggersNode(node); err != nil {
		return nil, err
	}
	level := strings.ToUpper(max(s.Log.GetLevel(), zerolog.GlobalLevel()).String())
	return []configs.Value{{Key: rootLogger, Value: &level, Source: configs.Source(kmsg.ConfigSourceDynamicBrokerLoggerConfig)}}, nil
}

// alterLoggers removes the broker loggers from a request, and returns their results. They need no controller.
func (s *Server) alterLoggers(c *conn.Call,
	req *kmsg.IncrementalAlterConfigsRequest) (results []kmsg.IncrementalAlterConfigsResponseResource) {
	level := zerolog.NoLevel
	for _, r := range withhold(&req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) bool {
		return r.ResourceType != kmsg.ConfigResourceTypeBrokerLogger
	}) {
		requested, err := s.requestedLevel(&r)
		if err == nil && len(r.Configs) > 0 {
			level = requested
		}
		results = append(results, kmsg.IncrementalAlterConfigsResponseResource{
			ResourceType: r.ResourceType, ResourceName: r.ResourceName, ErrorCode: msg.Code(err), ErrorMessage: errorText(err),
		})
	}
	if level != zerolog.NoLevel && !req.ValidateOnly {
		change := audit.Change{Action: "set-log-level", Resource: audit.Node, Name: strconv.Itoa(int(s.Node))}
		s.Broker.Audit().Line(c.Client(), change).Stringer("log_level", level).Msg("the log level is changed")
		s.SetLogLevel(level)
	}
	return results
}

func (s *Server) requestedLevel(r *kmsg.IncrementalAlterConfigsRequestResource) (level zerolog.Level, err error) {
	for _, config := range r.Configs {
		i := slices.Index(logLevels, orEmpty(config.Value))
		switch {
		case config.Name != rootLogger.Name:
			return 0, msg.Errorf(kerr.InvalidConfig, "logger %.100q does not exist: the only one is root", config.Name)
		case config.Op != kmsg.IncrementalAlterConfigOpSet:
			return 0, msg.Errorf(kerr.InvalidRequest, "the level of the root logger can only be set")
		case i < 0:
			return 0, msg.Errorf(kerr.InvalidConfig, "invalid log level: got %.20q, want one of %v", orEmpty(config.Value), logLevels)
		case s.SetLogLevel == nil:
			return 0, msg.Errorf(kerr.InvalidRequest, "the log level is fixed by the program that embeds this node")
		}
		level = zerolog.TraceLevel + zerolog.Level(i)
	}
	return level, s.checkLoggersNode(r.ResourceName)
}

// reportSize estimates the memory for the files of a report, if a request has model.ReportTag.
func reportSize(req *kmsg.DescribeConfigsRequest) int {
	if wanted, _ := findTag(&req.UnknownTags, model.ReportTag); string(wanted) == model.ReportFiles {
		return 16 << 20
	}
	return 0
}

// addReport responds to model.ReportTag. The files name topics and groups of all users, so only administrators get them.
func (s *Server) addReport(c *conn.Call, req *kmsg.DescribeConfigsRequest, resp *kmsg.DescribeConfigsResponse) {
	wanted, tagged := findTag(&req.UnknownTags, model.ReportTag)
	if tagged && s.Report != nil && rights.DescribeClusterConfigs.Allows(s.Authority, c.Client(), "") {
		files := string(wanted) == model.ReportFiles && rights.AdministerCluster.Allows(s.Authority, c.Client(), "")
		sees := func(topic string) bool { return rights.ListedTopic.Shows(s.Authority, c.Client(), topic) }
		resp.UnknownTags.Set(model.ReportTag, s.Report(files, sees))
	}
}

// replyAfterAudit responds once the request's lines are in the audit log.
func (s *Server) replyAfterAudit(c *conn.Call, resp kmsg.Response) {
	s.Broker.Audit().After(func() { c.Reply(resp) })
}
