package quota

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Throttled is the error for a client that has used up a quota. Nothing was done.
type Throttled struct {
	// Quota is Kafka's name for it.
	Quota string
	// Pause is how long the client must wait.
	Pause time.Duration
}

func (t *Throttled) Error() string {
	return fmt.Sprintf("the quota %s is used up: try again in %v", t.Quota, t.Pause.Round(time.Millisecond))
}

// Unwrap returns Kafka's error.
func (t *Throttled) Unwrap() error { return kerr.ThrottlingQuotaExceeded }
