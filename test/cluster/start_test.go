package cluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/poll"
)

func TestThreeNodesFoundOneCluster(t *testing.T) {
	t.Parallel()
	begun := time.Now()
	c := Start(t, LogLevel("debug"))
	t.Logf("ready after %s", time.Since(begun))
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	adm := admin(t, c)
	if _, err := adm.CreateTopic(ctx, 6, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for i := range 100 {
		if err := adm.raw.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "every partition has three replicas in sync", func() bool { return adm.isReplicated(t, "orders", 3) })
}
