package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

const rootLogger = "root"

// LogLevel returns the level of a node's root logger, in lower case.
func LogLevel(ctx context.Context, cl *kgo.Client, node int32) (string, error) {
	req := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: fmt.Sprint(node), ConfigNames: []string{rootLogger},
	}}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(node)))
	if err != nil {
		return "", err
	}
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			return "", loggerError(r.ErrorCode, r.ErrorMessage)
		}
		if len(r.Configs) == 1 && r.Configs[0].Value != nil {
			return strings.ToLower(*r.Configs[0].Value), nil
		}
	}
	return "", errors.New("the node has no root logger")
}

// SetLogLevel sets the level of a node's root logger.
func SetLogLevel(ctx context.Context, cl *kgo.Client, node int32, level string) error {
	req := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: fmt.Sprint(node),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: rootLogger, Value: new(strings.ToUpper(level))}},
	}}}
	resp, err := req.RequestWith(ctx, cl.Broker(int(node)))
	if err != nil {
		return err
	}
	for _, r := range resp.Resources {
		err = errors.Join(err, loggerError(r.ErrorCode, r.ErrorMessage))
	}
	return err
}

func loggerError(code int16, text *string) error {
	if code == 0 || text == nil {
		return kerr.ErrorForCode(code)
	}
	return msg.Errorf(kerr.TypedErrorForCode(code), "%s", *text)
}
