package doctor

import (
	"fmt"
	"time"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/shellword"
)

const (
	// uploadPrice is in dollars: 2 PUTs at $5 a million, and 5 GETs at $0.40.
	uploadPrice = (2*5 + 5*0.40) / 1e6
	month       = 30 * 24 * time.Hour
	// notableCost is the monthly price from which on a topic's uploads are a finding.
	notableCost = 5
	// Shorter or smaller segments than these are a finding. Objects have 64 MiB by default.
	shortTieredSegment = time.Hour
	smallTieredSegment = 8 << 20
	shortSegment       = 10 * time.Second
)

// expense is a config that makes a topic's segments short or small.
type expense struct {
	config string
	// cure is a value without the expense.
	cure string
	// text has the places for the topics, and for the sum of their amounts.
	text string
	// of returns a topic's amount, or 0 if it is fine.
	of func(c *msg.TopicConfig, partitions int) float64
}

var expenses = []expense{
	{"segment.ms", "1d", "a short segment.ms in %s causes uploads for up to $%.0f a month", priceOfShortSegments},
	{"segment.bytes", "1GiB", "a small segment.bytes in %s causes uploads for $%.0f if each topic gets a TiB", priceOfSmallSegments},
	{"segment.ms", "1d", "a short segment.ms in %s causes up to %.0f new segments a day", func(c *msg.TopicConfig, n int) float64 {
		return amountIf(!uploads(c) && !rollsForCompaction(c), segmentsPerDay(c, n))
	}},
	{"max.compaction.lag.ms", "1d", "a short max.compaction.lag.ms in %s causes up to %.0f new segments a day, and their compaction",
		func(c *msg.TopicConfig, n int) float64 { return amountIf(rollsForCompaction(c), segmentsPerDay(c, n)) }},
}

func priceOfShortSegments(c *msg.TopicConfig, partitions int) float64 {
	price := float64(partitions) * uploadPrice * float64(month) / float64(c.SegmentTime)
	return amountIf(uploads(c) && c.SegmentTime < shortTieredSegment && price >= notableCost, price)
}

func priceOfSmallSegments(c *msg.TopicConfig, _ int) float64 {
	return amountIf(uploads(c) && c.SegmentBytes < smallTieredSegment, uploadPrice*(1<<40)/float64(c.SegmentBytes))
}

func uploads(c *msg.TopicConfig) bool { return c.Tiering.Enabled && !c.Tiering.CopyDisabled }

func rollsForCompaction(c *msg.TopicConfig) bool {
	return c.Compact && c.SegmentTime == c.MaxCompactionLag
}

func segmentsPerDay(c *msg.TopicConfig, partitions int) float64 {
	return amountIf(c.SegmentTime < shortSegment, float64(partitions)*float64(24*time.Hour/c.SegmentTime))
}

func amountIf(holds bool, amount float64) float64 {
	if !holds {
		return 0
	}
	return amount
}

// checkCosts names the topic configs with which a trickle of records causes many uploads or files.
func (all *findings) checkCosts(e *Examination) {
	topics, sums := make([][]string, len(expenses)), make([]float64, len(expenses))
	for _, t := range e.cluster.Topics {
		config := configs.Topic(configs.Layers{Own: e.topics[*t.Topic]})
		for i, x := range expenses {
			if amount := x.of(&config, len(t.Partitions)); amount > 0 {
				topics[i], sums[i] = append(topics[i], *t.Topic), sums[i]+amount
			}
		}
	}
	for i, x := range expenses {
		if len(topics[i]) == 0 {
			continue
		}
		remedy := runForEach(topics[i], func(topic string) []string {
			return []string{shellword.Command("troupe topic alter", topic, "--set "+x.config+"="+x.cure)}
		})
		all.add(Warning, "costs", fmt.Sprintf(x.text, listed(topics[i]), sums[i]), remedy+"; to prevent it, see docs/secure/bounds.md")
	}
}
