package kafkaclient

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

func TestIncompleteOffsetsNameWhatFailedFirst(t *testing.T) {
	failed := kadm.ListedOffset{Err: kerr.KafkaStorageError}
	for want, listed := range map[string]kadm.ListedOffsets{
		"offsets of partition 1 of b:": {"a": {0: {}}, "b": {0: {}, 1: failed, 2: failed}, "c": {0: failed}},
		"offsets of a:":                {"a": {-1: failed}, "b": {0: failed}},
	} {
		if _, err := CompleteOffsets(listed, nil); !errors.Is(err, failed.Err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q and the partition's error code", err, want)
		}
	}
	if _, err := CompleteOffsets(kadm.ListedOffsets{"a": {0: {Offset: 3}}}, nil); err != nil {
		t.Errorf("without a failure: got %v, want no error", err)
	}
}
