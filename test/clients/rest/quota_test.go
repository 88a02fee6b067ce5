//go:build e2e

package rest

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
)

// limit gives all clients a quota.
func limit(t *testing.T, c *cluster.Cluster, quota string, bytesPerSecond float64) {
	t.Helper()
	k, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer k.Close()
	if _, err := kadm.NewClient(k).AlterClientQuotas(context.Background(), []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "client-id"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: quota, Value: bytesPerSecond}},
	}}); err != nil {
		t.Fatal(err)
	}
}

func TestClientsThatHaveUsedUpTheirQuotaAreAskedToWait(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	limit(t, c, "producer_byte_rate", 100)
	h := call(t, c.Node(1))
	body := `{"records":[{"value":"` + strings.Repeat("x", 100_000) + `"}]}`
	for until := time.Now().Add(time.Minute); time.Now().Before(until); {
		if a := h.send("POST", "/topics/t", body, "Content-Type", typeJSON); a.status == http.StatusTooManyRequests {
			if a.header.Get("Retry-After") == "" {
				t.Errorf("got %v, want the header Retry-After", a.header)
			}
			return
		}
	}
	t.Error("100 kB were published again and again, and the quota is 100 bytes a second")
}
