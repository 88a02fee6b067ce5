package kafka

import (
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
	refused, denials := withholdDenied(&req.Resources, func(r *kmsg.AlterConfigsRequestResource) *denial {
		d := a.checkAlter(r.ResourceType, r.ResourceName)
		for i := 0; d == nil && i < len(r.Configs); i++ {
			d = a.checkConfig(r.ResourceType, r.ResourceName, r.Configs[i].Name, r.Configs[i].Value)
		}
		return d
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Resources) > 0, func(resp *kmsg.AlterConfigsResponse) {
		for i, r := range refused {
			out := kmsg.NewAlterConfigsResponseResource()
			out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
			out.ErrorCode, out.ErrorMessage = denials[i].code, denials[i].message
			resp.Resources = append(resp.Resources, out)
		}
	})
}

func checkIncrementalAlterConfigs(a *asker, req *kmsg.IncrementalAlterConfigsRequest) bool {
	refused, denials := withholdDenied(&req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) *denial {
		d := a.checkAlter(r.ResourceType, r.ResourceName)
		for i := 0; d == nil && i < len(r.Configs); i++ {
			d = a.checkConfig(r.ResourceType, r.ResourceName, r.Configs[i].Name, r.Configs[i].Value)
		}
		return d
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Resources) > 0, func(resp *kmsg.IncrementalAlterConfigsResponse) {
		for i, r := range refused {
			out := kmsg.NewIncrementalAlterConfigsResponseResource()
			out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
			out.ErrorCode, out.ErrorMessage = denials[i].code, denials[i].message
			resp.Resources = append(resp.Resources, out)
		}
	})
}

// checkAlter returns nil if the client may alter the configs of a resource.
func (a *asker) checkAlter(t kmsg.ConfigResourceType, resource string) *denial {
	if rule := rights.AlterConfigs(msg.ResourceType(t)); !a.may(rule, resource) {
		return &denial{rule.Code().Code, missing(rule, "the resource")}
	}
	if err := rights.CheckQueueChange(a.Authority, a.client, a.Image(), msg.ResourceType(t), resource); err != nil {
		return &denial{msg.Code(err), errorText(err)}
	}
	return nil
}

// checkConfig is rights.CheckConfig.
func (a *asker) checkConfig(t kmsg.ConfigResourceType, resource, key string, value *string) *denial {
	if err := rights.CheckConfig(a.Authority, a.client, a.Image(), msg.ResourceType(t), resource, key, orEmpty(value)); err != nil {
		return &denial{msg.Code(err), errorText(err)}
	}
	return nil
}
