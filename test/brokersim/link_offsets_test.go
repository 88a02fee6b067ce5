package brokersim

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/long"
)

func TestCopiedOffsetsOutlastTheirRetentionWhileTheLinkIsPaused(t *testing.T) {
	long.Test(t)
	withLink(t, func(ctx context.Context, s *switchovers) error {
		if err := s.awaitPartitions(ctx, 1); err != nil {
			return err
		}
		if _, err := s.copyOffset(ctx, s.clients[s.active], "copied"); err != nil {
			return err
		}
		west := kadm.NewClient(s.clients[s.active.other])
		_, err := adminapi.Client(s.active.other.operate).ChangeLink(ctx, "dr", linkapi.Pause, linkapi.Change{})
		if err != nil {
			return err
		}
		if err := west.CommitAllOffsets(ctx, "own", kadm.Offsets{"orders": {0: {Topic: "orders", LeaderEpoch: -1}}}); err != nil {
			return err
		}
		time.Sleep(80 * time.Second)
		copied, errCopied := west.FetchOffsets(ctx, "copied")
		own, errOwn := west.FetchOffsets(ctx, "own")
		if len(copied) != 1 || len(own) != 0 {
			return fmt.Errorf("got the copied offsets %v and the cluster's own %v, want only the copied one", copied, own)
		}
		return errors.Join(errCopied, errOwn)
	}, shortRetention)
}
