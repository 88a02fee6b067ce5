//go:build e2e

package links

import (
	"context"
	"errors"
	"strconv"
	"testing"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
)

// The copies of the application's internal topics have other ids, which must not be taken for a deletion.
func testStreamsContinue(t *testing.T, east, west *site) {
	const name = "tally"
	words := serde.Topic[string, string]{Name: name + ".words", Key: serde.String(), Value: serde.String()}
	counts := serde.Topic[string, string]{Name: name + ".counts", Key: serde.String(), Value: serde.String()}
	count := func(s *site, want ...string) {
		topology := streams.NewTopology(name)
		byWord := streams.Rekey(streams.From(topology, words), "by-word", serde.String(), func(_, word string) string { return word })
		streams.Map(streams.Count(byWord, "count").Updates(), func(_ context.Context, word string, n int64) (string, error) {
			return word + strconv.FormatInt(n, 10), nil
		}).To(counts)
		c, err := client.Connect(s.ctx(), "kafka://"+s.kafka, client.WithTimeout(hangAfter))
		check(t, err)
		defer c.Close()
		s.produce(words.Name, "a")
		running, stop := context.WithCancel(s.ctx())
		reading, failed := context.WithCancel(s.ctx())
		result := make(chan error, 1)
		go func() {
			defer failed()
			result <- streams.New(c, topology).Run(running)
		}()
		var got []string
		var unread error
		for m, err := range c.Consumer(counts.Name, client.From(client.Earliest()), client.ReadCommitted()).Messages(reading) {
			if got, unread = append(got, string(m.Value)), err; len(got) == len(want) || err != nil {
				break
			}
		}
		stop()
		check(t, errors.Join(<-result, unread, equal("the counts", got, want)))
	}
	east.create(words.Name, 1)
	east.create(counts.Name, 1)
	count(east, "a1")
	west.link("create", name, "--from", east.kafka, "--topic", name+"*")
	west.awaitFollowing(name, words.Name, counts.Name, name+"-by-word-repartition", name+"-count-changelog")
	west.link(reversing("switchover", name, east)...)
	count(west, "a1", "a2")
}
