package admin

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestPointIsRequestedAgainIfItsControllerIsGone(t *testing.T) {
	s := newStage(t, nil)
	s.image = metadatatest.New(t).Apply(metadata.StoreVerified{Storage: "s"}).Image()
	if _, err := s.TakePoint(0); !kerr.IsRetriable(err) {
		t.Errorf("got %v, want a retriable error", err)
	}
}
