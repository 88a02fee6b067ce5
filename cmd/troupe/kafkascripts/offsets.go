package kafkascripts

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/lazyregexp"
)

const offsetsFlags = "topic= partitions= topic-partitions= time= exclude-internal-topics bootstrap-server|broker-list="

// namedTimes are the timestamps -1, -2 and so on of ListOffsets.
var namedTimes = []string{"latest", "earliest", "max-timestamp", "earliest-local", "latest-tiered", "earliest-pending-upload"}

// partitionRange matches N, or [FROM]-[BELOW].
var partitionRange = lazyregexp.New(`^(?:(\d{0,9})|(\d{0,9})-(\d{0,9}))$`)

// partitionFilter selects a range of the partitions of some topics.
type partitionFilter struct {
	topics      *regexp.Regexp
	from, below int
}

func parsePartitionFilter(topics, partitions string) (f partitionFilter, err error) {
	f.topics, err = regexp.Compile(topicPattern(cmp.Or(topics, ".*")))
	parts := partitionRange.FindStringSubmatch(partitions)
	if err != nil || parts == nil {
		return f, failf("Invalid rule specification: %s:%s", topics, partitions)
	}
	f.from, _ = strconv.Atoi(cmp.Or(parts[1], parts[2], "0")) // the pattern has checked the numbers
	f.below, _ = strconv.Atoi(cmp.Or(parts[3], strconv.Itoa(math.MaxInt32)))
	if parts[1] != "" {
		f.below = f.from + 1
	}
	return f, nil
}

func (a *arguments) readPartitionFilters() (all []partitionFilter, _ error) {
	for item := range strings.SplitSeq(strings.TrimRight(cmp.Or(a.text("topic-partitions"), a.text("partitions")), ","), ",") {
		topics, partitions := a.text("topic"), item
		if a.has("topic-partitions") {
			topics, partitions, _ = strings.Cut(item, ":")
		}
		f, err := parsePartitionFilter(topics, partitions)
		if err != nil {
			return nil, err
		}
		all = append(all, f)
	}
	return all, a.notWith("topic-partitions", "topic", "partitions")
}

func parseOffsetTime(text string) (int64, error) {
	if i := slices.Index(namedTimes, text); i >= 0 {
		return int64(-1 - i), nil
	}
	timestamp, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, failf("Malformed time argument %s. Please use %s, or milliseconds since 1970", text, strings.Join(namedTimes, ", "))
	}
	return timestamp, nil
}

func (c *call) getOffsets(ctx context.Context) error {
	filters, err := c.readPartitionFilters()
	timestamp, invalid := parseOffsetTime(cmp.Or(c.text("time"), "latest"))
	if err := cmp.Or(err, invalid); err != nil {
		return err
	}
	if err := c.connect(ctx); err != nil {
		return err
	}
	topics, err := c.admin.ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	if c.has("exclude-internal-topics") {
		topics.FilterInternal()
	}
	request := kmsg.NewPtrListOffsetsRequest() // kadm would return the end for a time after the last record
	for name, t := range topics {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for p := range t.Partitions {
			selects := func(f partitionFilter) bool {
				return f.from <= int(p) && int(p) < f.below && f.topics.MatchString(name)
			}
			if slices.ContainsFunc(filters, selects) {
				partition := kmsg.NewListOffsetsRequestTopicPartition()
				partition.Partition, partition.Timestamp = p, timestamp
				topic.Partitions = append(topic.Partitions, partition)
			}
		}
		if len(topic.Partitions) > 0 {
			request.Topics = append(request.Topics, topic)
		}
	}
	if len(request.Topics) == 0 {
		return failf("Could not match any topic-partitions with the specified filters")
	}
	response, err := request.RequestWith(ctx, c.client)
	if response != nil { // it has the offsets of the brokers that have responded
		c.printOffsets(response)
	}
	return err
}

// printOffsets sorts as Kafka's script does, by the text TOPIC-PARTITION.
func (c *call) printOffsets(response *kmsg.ListOffsetsResponse) {
	lines := map[string]string{}
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			name := fmt.Sprintf("%s-%d", t.Topic, p.Partition)
			if err := responseError(p.ErrorCode, nil); err != nil {
				fmt.Fprintf(c.Err, "Skip getting offsets for topic-partition %s due to error: %s\n", name, asException(err))
			} else if p.Offset >= 0 {
				lines[name] = fmt.Sprintf("%s:%d:%d", t.Topic, p.Partition, p.Offset)
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		c.printf("%s\n", lines[name])
	}
}
