//go:build e2e

package streams

import (
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

func TestErrorForRejectedOutputNamesTheRemedy(t *testing.T) {
	for _, config := range []string{"max.message.bytes", "message.timestamp.after.max.ms"} {
		t.Run(config, func(t *testing.T) {
			withCounter(t, 1, func(t *testing.T, c *counting) {
				must(t, c.Client().Admin().SetTopicConfigs(t.Context(), "counts", map[string]string{config: "1000"}))
				c.Publish(client.Message{Topic: "words", Key: []byte(strings.Repeat("x", 2000)), Value: []byte{},
					Time: time.Now().Add(time.Minute)})
				c.failures = make(chan error, 1)
				c.start("a")
				c.wantFailure("raise the topic's " + config)
			})
		})
	}
}
