package kafkascripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/propagation"
	"github.com/troupe/troupe/gateway/ops/scram"
)

var (
	scramMechanisms = map[string]kadm.ScramMechanism{"SCRAM-SHA-256": kadm.ScramSha256, "SCRAM-SHA-512": kadm.ScramSha512}
	scramValue      = lazyregexp.New(`^(?:iterations=(\d{1,9}),)?password=(.+)$`)
	quotaTypes      = map[string]string{"user": "user", "client": "client-id"}
)

// component returns a user or a client as a part of a quota's entity.
func (e entity) component() kadm.ClientQuotaEntityComponent {
	if e.name == "" {
		return kadm.ClientQuotaEntityComponent{Type: quotaTypes[e.kind]}
	}
	return kadm.ClientQuotaEntityComponent{Type: quotaTypes[e.kind], Name: &e.name}
}

// alterClient changes the quotas of a user or client, and the credentials of a user. A malformed or unknown config changes neither.
func (c *call) alterClient(ctx context.Context, e entity, changes map[string]*string) error {
	quotas := kadm.AlterClientQuotaEntry{Entity: kadm.ClientQuotaEntity{e.component()}}
	credentials := map[kadm.ScramMechanism]*string{}
	for key, value := range changes {
		if m, ok := scramMechanisms[key]; ok && e.kind == "user" {
			if value != nil && !scramValue.MatchString(*value) {
				return failf("Invalid credential property %s: want [iterations=N,password=PASSWORD]", m)
			}
			credentials[m] = value
			continue
		}
		rate, err := strconv.ParseFloat(textOr(value, "0"), 64)
		if err != nil {
			return failf("Cannot parse quota configuration value for %s", key)
		}
		quotas.Ops = append(quotas.Ops, kadm.AlterClientQuotaOp{Key: key, Value: rate, Remove: value == nil})
	}
	if err := c.alterQuotas(ctx, quotas); err != nil {
		return err
	}
	for m, value := range credentials {
		if err := c.alterCredential(ctx, e.name, m, value); err != nil {
			return err
		}
		propagation.AwaitUsers(ctx, c.client)
	}
	return nil
}

func (c *call) alterQuotas(ctx context.Context, quotas kadm.AlterClientQuotaEntry) error {
	if quotas.Ops == nil {
		return nil
	}
	absent, err := kafkaclient.AbsentQuotas(ctx, c.admin, quotas)
	if err != nil {
		return err
	}
	c.warnOfAbsent(absent)
	results, err := c.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{quotas})
	for _, r := range results {
		err = cmp.Or(err, brokerError(r.Err, r.ErrMessage))
	}
	if err == nil {
		propagation.AwaitQuotas(ctx, c.client)
	}
	return err
}

func (c *call) alterCredential(ctx context.Context, user string, m kadm.ScramMechanism, value *string) error {
	if value == nil {
		return scram.Remove(ctx, c.admin, user, []kadm.CredInfo{{Mechanism: m}})
	}
	parts := scramValue.FindStringSubmatch(*value)
	n, _ := strconv.Atoi(cmp.Or(parts[1], "4096")) // the pattern has checked it
	r, err := c.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{User: user, Mechanism: m, Iterations: int32(n), Password: parts[2]}})
	return cmp.Or(err, brokerError(r[user].Err, r[user].ErrMessage))
}

func (c *call) describeClients(ctx context.Context, e entity) error {
	filter := kadm.DescribeClientQuotaComponent{Type: quotaTypes[e.kind], MatchName: e.component().Name}
	if e.isDefault {
		filter.MatchType = kmsg.QuotasMatchTypeDefault
	} else if e.name == "" {
		filter.MatchType = kmsg.QuotasMatchTypeAny
	}
	quotas, err := c.admin.DescribeClientQuotas(ctx, true, []kadm.DescribeClientQuotaComponent{filter})
	kind := strings.Replace(filter.Type, "user", "user-principal", 1)
	for _, q := range quotas {
		who := "the default " + kind
		if len(q.Entity) > 0 && q.Entity[0].Name != nil {
			who = fmt.Sprintf("%s '%s'", kind, *q.Entity[0].Name)
		}
		var values []string
		for _, v := range q.Values {
			values = append(values, v.Key+"="+javaFloat(v.Value, 64))
		}
		c.printf("Quota configs for %s are %s\n", who, strings.Join(values, ", "))
	}
	if err != nil || e.kind != "user" || e.isDefault {
		return err
	}
	var names []string
	if e.name != "" {
		names = []string{e.name}
	}
	users, err := c.admin.DescribeUserSCRAMs(ctx, names...)
	for _, u := range users.Sorted() {
		var values []string
		for _, info := range slices.Backward(u.CredInfos) {
			values = append(values, fmt.Sprintf("%s=iterations=%d", info.Mechanism, info.Iterations))
		}
		if u.Err == nil {
			c.printf("SCRAM credential configs for user-principal '%s' are %s\n", u.User, strings.Join(values, ", "))
		} else if !errors.Is(u.Err, kerr.ResourceNotFound) {
			return brokerError(u.Err, u.ErrMessage)
		}
	}
	return err
}

// javaFloat formats a float or a double as Java does: 1024.0, 2.0E7 or 1.0E-4.
func javaFloat(f float64, bits int) string {
	digits, exponent := strconv.FormatFloat(f, 'f', -1, bits), ""
	switch size := math.Abs(f); {
	case math.IsNaN(f) || math.IsInf(f, 0):
		return strings.NewReplacer("+", "", "Inf", "Infinity").Replace(digits)
	case size >= 1e7 || size < 1e-3 && size > 0:
		digits, exponent, _ = strings.Cut(strconv.FormatFloat(f, 'E', -1, bits), "E")
		exponent = "E" + strings.NewReplacer("+0", "", "+", "", "-0", "-").Replace(exponent)
	}
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	return digits + exponent
}
