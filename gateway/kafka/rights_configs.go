package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

func checkDescribeConfigs(a *asker, req *kmsg.DescribeConfigsRequest) bool {
	refused := withhold(&req.Resources, func(r *kmsg.DescribeConfigsRequestResource) bool {
		return a.may(rights.DescribeConfigs(msg.ResourceType(r.ResourceType)), r.ResourceName)
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Resources) > 0, func(resp *kmsg.DescribeConfigsResponse) {
		for _, r := range refused {
			out := kmsg.NewDescribeConfigsResponseResource()
			out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
			rule := rights.DescribeConfigs(msg.ResourceType(r.ResourceType))
			out.ErrorCode, out.ErrorMessage = rule.Code().Code, missing(rule, "the resource")
			resp.Resources = append(resp.Resources, out)
		}
	})
}

func checkAlterConfigs(a *asker, req *kmsg.AlterConfigsRequest) bool {
	refused := withhold(&req.Resources, func(r *kmsg.AlterConfigsRequestResource) bool {
		return a.may(rights.AlterConfigs(msg.ResourceType(r.ResourceType)), r.ResourceName) &&
			!slices.ContainsFunc(r.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) bool {
				return !a.mayDirectDeadLetters(r.ResourceType, c.Name, c.Value)
			})
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Resources) > 0, func(resp *kmsg.AlterConfigsResponse) {
		for _, r := range refused {
			out := kmsg.NewAlterConfigsResponseResource()
			out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
			out.ErrorCode, out.ErrorMessage = a.configDenial(r.ResourceType, r.ResourceName)
			resp.Resources = append(resp.Resources, out)
		}
	})
}

func checkIncrementalAlterConfigs(a *asker, req *kmsg.IncrementalAlterConfigsRequest) bool {
	refused := withhold(&req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) bool {
		return a.may(rights.AlterConfigs(msg.ResourceType(r.ResourceType)), r.ResourceName) &&
			!slices.ContainsFunc(r.Configs, func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) bool {
				return !a.mayDirectDeadLetters(r.ResourceType, c.Name, c.Value)
			})
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Resources) > 0, func(resp *kmsg.IncrementalAlterConfigsResponse) {
		for _, r := range refused {
			out := kmsg.NewIncrementalAlterConfigsResponseResource()
			out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
			out.ErrorCode, out.ErrorMessage = a.configDenial(r.ResourceType, r.ResourceName)
			resp.Resources = append(resp.Resources, out)
		}
	})
}
