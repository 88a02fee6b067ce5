//go:build e2e

package dropin

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
)

// metadataAge is how long the admin client caches metadata. franz-go allows no less.
const metadataAge = 10 * time.Millisecond

// facts describe the state of a broker, one in each line.
type facts []string

func (f *facts) add(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

func listMissing(prefix string, all, others facts) (text string) {
	for _, fact := range all {
		if !slices.Contains(others, fact) {
			text += prefix + fact + "\n"
		}
	}
	return text
}

func (c *comparison) readState() facts {
	time.Sleep(metadataAge)
	topics, err := c.admin.ListTopics(c.Context())
	c.check(err)
	f := slices.Concat(c.readRecords(), c.readGroups(), c.readConfigs(topics.Names()), c.readClients())
	for name, t := range topics {
		f.add("topic %s partitions=%d replicas=%d", name, len(t.Partitions), t.Partitions.NumReplicas())
	}
	slices.Sort(f)
	return f
}

func (c *comparison) readRecords() (f facts) {
	ends, err := c.admin.ListEndOffsets(c.Context())
	c.check(err)
	c.check(ends.Error())
	var unread kadm.TopicsSet
	ends.Each(func(end kadm.ListedOffset) {
		if end.Offset > 0 && !strings.HasPrefix(end.Topic, "__") {
			unread.Add(end.Topic, end.Partition)
		}
	})
	cl := c.newClient(kgo.ConsumeTopics(unread.Topics()...), kgo.KeepControlRecords(), kgo.FetchMaxWait(10*time.Millisecond))
	defer cl.Close()
	logs := map[string][]string{}
	for len(unread) > 0 {
		for r := range franz.Poll(c, cl, -1).RecordsAll() {
			name := fmt.Sprint(r.Topic, "/", r.Partition)
			logs[name] = append(logs[name], fmt.Sprintf("record %s@%d %s", name, r.Offset, describeRecord(r)))
			if r.Offset+1 == ends[r.Topic][r.Partition].Offset {
				unread.Delete(r.Topic, r.Partition)
			}
		}
	}
	for name, log := range logs {
		if len(log) > 100 {
			f.add("records %s count=%d crc=%08x", name, len(log), crc32.ChecksumIEEE(fmt.Append(nil, log)))
		} else {
			f = append(f, log...)
		}
	}
	return f
}

func describeRecord(r *kgo.Record) string {
	if r.Attrs.IsControl() {
		return "marker"
	}
	quote := func(b []byte) string {
		switch {
		case b == nil:
			return "null"
		case len(b) > 40:
			return fmt.Sprintf("(%d bytes, crc %08x)", len(b), crc32.ChecksumIEEE(b))
		}
		return fmt.Sprintf("%+q", b)
	}
	text := quote(r.Key) + " " + quote(r.Value)
	for _, h := range r.Headers {
		text += fmt.Sprintf(" %q:%s", h.Key, quote(h.Value))
	}
	if r.ProducerID < 0 {
		text += " not-idempotent"
	}
	return text + []string{"", " gzip", " snappy", " lz4", " zstd"}[r.Attrs.CompressionType()]
}

func (c *comparison) readGroups() (f facts) {
	groups, err := c.admin.ListGroups(c.Context())
	c.check(err)
	for name, g := range groups {
		if !strings.HasPrefix(name, "console-consumer-") { // without --group, only Kafka's joins one, which expires
			f.add("group %s %s protocol=%q", name, g.State, g.ProtocolType)
		}
		offsets, err := c.admin.FetchOffsets(c.Context(), name)
		c.check(err)
		offsets.Each(func(o kadm.OffsetResponse) {
			f.add("offset %s %s/%d@%d metadata=%q", name, o.Topic, o.Partition, o.At, o.Metadata)
		})
	}
	return f
}

func (c *comparison) readConfigs(topics []string) (f facts) {
	read := func(kind kmsg.ConfigResourceType, name string, own kmsg.ConfigSource) {
		request := kmsg.DescribeConfigsRequest{Resources: []kmsg.DescribeConfigsRequestResource{{ResourceType: kind, ResourceName: name}}}
		response, err := request.RequestWith(c.Context(), c.client)
		c.check(err)
		for _, config := range response.Resources[0].Configs {
			if config.Source == own && config.Value != nil {
				f.add("config %s %q %s=%q", kind, name, config.Name, *config.Value)
			}
		}
	}
	for _, name := range topics {
		read(kmsg.ConfigResourceTypeTopic, name, kmsg.ConfigSourceDynamicTopicConfig)
	}
	read(kmsg.ConfigResourceTypeBroker, "", kmsg.ConfigSourceDynamicDefaultBrokerConfig)
	read(kmsg.ConfigResourceTypeBroker, "1", kmsg.ConfigSourceDynamicBrokerConfig)
	read(kmsg.ConfigResourceTypeGroupConfig, "jobs", kmsg.ConfigSourceGroupConfig)
	return f
}

func (c *comparison) readClients() (f facts) {
	quotas, err := c.admin.DescribeClientQuotas(c.Context(), false, nil)
	c.check(err)
	for _, q := range quotas {
		for _, v := range q.Values {
			f.add("quota %v %s=%v", q.Entity, v.Key, v.Value)
		}
	}
	users, err := c.admin.DescribeUserSCRAMs(c.Context())
	c.check(err)
	for name, u := range users {
		for _, credential := range u.CredInfos {
			f.add("user %s %v", name, credential)
		}
	}
	return f
}
