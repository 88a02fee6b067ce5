//go:build e2e

package links

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/poll"
)

// The watcher takes each report of the link dr as a claim, and compares it with what the target has.

// deniedPrefix begins the names of topics that get a DENY before they are created.
const deniedPrefix = "denied-"

// precision is that of BEHIND: a link does not know when the source has responded while a fetch waited there.
const precision = (kafkaclient.FetchWaitMillis + 1) * time.Millisecond

// refute keeps the first evidence against a claim.
func (w *watcher) refute(claim, format string, args ...any) {
	w.refuted.LoadOrStore(claim, fmt.Sprintf(format, args...))
}

// checkStatus looks at the target after its status, so it can only find more than that has claimed.
func (w *watcher) checkStatus(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	asked := time.Now()
	status, err := w.status(ctx)
	if err != nil {
		return err
	}
	ends, err := w.target.admin.ListEndOffsets(ctx) // it has the partitions that respond
	for _, t := range status.Topics {
		if t.State == linkapi.Following && t.LagSeconds != nil {
			w.checkBehind(&t, asked, ends)
		}
	}
	if len(ends) == 0 {
		return err
	}
	return w.checkDenials(ctx, &status, ends)
}

func (w *watcher) status(ctx context.Context) (status linkapi.Status, _ error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+w.target.http+"/admin/links/dr", nil)
	if err != nil {
		return status, err
	}
	r, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(q)
	if err != nil {
		return status, err
	}
	defer r.Body.Close()
	if err := equal("the status of the response", r.StatusCode, http.StatusOK); err != nil {
		return status, err
	}
	err = json.NewDecoder(r.Body).Decode(&status)
	return status, err
}

func (w *watcher) checkBehind(t *linkapi.TopicStatus, asked time.Time, ends kadm.ListedOffsets) {
	behind := time.Duration(*t.LagSeconds * float64(time.Second))
	for _, a := range w.history.between(w.began, asked.Add(-behind-precision)) {
		end, known := ends.Lookup(a.topic, a.partition)
		if a.topic == t.Topic && int(a.partition) < t.Partitions && known && end.Err == nil && end.Offset <= a.offset {
			w.refute("the listed partitions have every record older than BEHIND",
				"got the end %d in %s:%d while it was %v behind, want offset %d, which was acknowledged %v before",
				end.Offset, a.topic, a.partition, behind, a.offset, asked.Sub(a.at))
		}
	}
}

// checkDenials asks the node that gave the status, since another one may not know the topics yet.
func (w *watcher) checkDenials(ctx context.Context, status *linkapi.Status, ends kadm.ListedOffsets) error {
	excuses := func(problem string) bool {
		return strings.HasPrefix(problem, "ACLs: ") || strings.Contains(problem, "does not report")
	}
	if slices.ContainsFunc(status.Problems, excuses) {
		return nil
	}
	q := kmsg.NewPtrDescribeACLsRequest()
	q.ResourceType, q.ResourcePatternType = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeLiteral
	q.Operation, q.PermissionType = kmsg.ACLOperationAny, kmsg.ACLPermissionTypeDeny
	r, err := q.RequestWith(ctx, w.target.client.Broker(1))
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return err
	}
	for _, t := range status.Topics {
		denied := slices.ContainsFunc(r.Resources, func(of kmsg.DescribeACLsResponseResource) bool { return of.ResourceName == t.Topic })
		if end := ends[t.Topic][0].Offset; strings.HasPrefix(t.Topic, deniedPrefix) && end > 0 && !denied {
			w.refute("a DENY that is older than its topic precedes the records",
				"got %d records of %s without its DENY, and the problems %q, want the DENY or an error of the ACLs", end, t.Topic,
				status.Problems)
		}
	}
	return nil
}

// notePause takes the output of a pause that has just succeeded.
func (w *watcher) notePause(output string, source *site) {
	if !strings.Contains(output, "warning:") {
		w.pausedAt = source.ends()
	}
}

// checkPause must be called before the link is resumed, while all nodes are reachable.
func (w *watcher) checkPause() {
	ends := w.target.ends()
	w.pausedAt.Each(func(last kadm.ListedOffset) {
		if got := ends[last.Topic][last.Partition].Offset; got > last.Offset && !strings.HasPrefix(last.Topic, "__") {
			w.refute("nothing is copied after a pause without a warning",
				"got the end %d in %s:%d, want at most %d, where the source ended after the pause", got, last.Topic, last.Partition,
				last.Offset)
		}
	})
	w.pausedAt = nil
}

// ends returns those of all partitions.
func (s *site) ends() (ends kadm.ListedOffsets) {
	s.t.Helper()
	poll.NoError(s.t, func() (err error) {
		ends, err = kafkaclient.CompleteOffsets(s.admin.ListEndOffsets(s.ctx()))
		return err
	})
	return ends
}
