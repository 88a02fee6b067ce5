package kafka

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An answer can be much larger than its request: the metadata of all topics, the configs of some, the members of a
// group. Such an API estimates the size beforehand, and its calls begin only when that is reserved
// (conn.API.AnswerSize).

// Rough sizes of parts of answers, in bytes, for their decoded and encoded form together.
const (
	partitionAnswerSize = 256
	offsetAnswerSize    = 512
	configsAnswerSize   = 64 << 10
	// groupAnswerSize is assumed for a group, because only its coordinator knows the real size.
	groupAnswerSize     = 256 << 10
	producersAnswerSize = 64 << 10
	// transactionAnswerSize is assumed for a transactional id with the partitions of its transaction.
	transactionAnswerSize = 16 << 10
	groupListAnswerSize   = 1 << 20
	// securityAnswerSize is assumed for each rule, user, quota and delegation token.
	securityAnswerSize = 256
	// storedCredentialAnswerSize is assumed instead if the response has the hashes of passwords.
	storedCredentialAnswerSize = 1024
)

// setAnswerSize sets the function that estimates how much memory the answers of an API take, in bytes.
func setAnswerSize[R kmsg.Request](a *api, size func(*Server, R) int) {
	a.answerSize = func(s *Server, r kmsg.Request) int { return size(s, r.(R)) }
}

// dedupe removes repeated elements from a list, in place. Otherwise a short request could name something large many
// times.
func dedupe[T any, K comparable](all []T, key func(T) K) []T {
	if len(all) < 2 {
		return all
	}
	seen := make(map[K]bool, len(all))
	kept := all[:0]
	for _, element := range all {
		if k := key(element); !seen[k] {
			seen[k] = true
			kept = append(kept, element)
		}
	}
	return kept
}

// sortedContains is for the lists in requests that are compared with everything that the node has.
func sortedContains[T cmp.Ordered](sorted []T, v T) bool {
	_, found := slices.BinarySearch(sorted, v)
	return found
}

func identity[T any](v T) T { return v }
