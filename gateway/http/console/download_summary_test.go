package console

import (
	"errors"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/console/search"
)

func TestSummaryOfADownloadThatEndsEarlySaysWhy(t *testing.T) {
	broken := errors.New("broken")
	for want, c := range map[string]struct {
		result search.Result
		err    error
	}{
		`"error":"broken"`: {err: broken},
		"2 of the partitions can't be read; partition 3: broken": {result: search.Result{Failed: map[int32]error{7: broken, 3: broken}}},
		"a download ends after 30 minutes":                       {result: search.Result{Late: true}},
	} {
		f := &file{q: &request{client: &auth.Client{}}}
		if got := f.summarize(&c.result, c.err); !strings.Contains(got, `"complete":false`) || !strings.Contains(got, want) {
			t.Errorf("got %s, want an incomplete file, and %s", got, want)
		}
	}
}
