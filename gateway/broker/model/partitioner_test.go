package model

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestPartitionOfMatchesKafkaClients(t *testing.T) {
	kafkas := kgo.StickyKeyPartitioner(nil).ForTopic("t")
	for _, key := range []string{"", "a", "ab", "abc", "abcd", "abcde", "21", "foobar", "a-little-bit-long-string", "ÿ\x80\xff\xfe"} {
		for _, n := range []int{1, 2, 7, 100} {
			want := kafkas.Partition(&kgo.Record{Key: []byte(key)}, n)
			if got := PartitionOf([]byte(key), n); int(got) != want {
				t.Errorf("key %q belongs to partition %d of %d, want %d", key, got, n, want)
			}
		}
	}
}
