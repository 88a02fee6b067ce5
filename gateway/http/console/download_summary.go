package console

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/input"
)

// summaryTrailer is the trailer with the summary of a download.
const summaryTrailer = "Troupe-Summary"

// summary says what a download has, and what it lacks. The manual describes its members.
type summary struct {
	// Complete is set if the file has all of each record that was committed at the start and meets the conditions.
	Complete bool  `json:"complete"`
	Records  int64 `json:"records"`
	// Unsearched and Uncommitted are those of search.Result.
	Unsearched  int64          `json:"unsearched,omitempty"`
	Uncommitted int64          `json:"uncommitted,omitempty"`
	LeftOut     search.LeftOut `json:"left_out,omitzero"`
	// AsStored counts the records that the file has without decoding, and Shortened those with a cell that is cut.
	AsStored  int64 `json:"as_stored,omitempty"`
	Shortened int64 `json:"shortened,omitempty"`
	// Undecoded is a reason for AsStored or LeftOut.Undecoded.
	Undecoded string `json:"undecoded,omitempty"`
	// Error is why the file ends early, unless that is the limit.
	Error string `json:"error,omitempty"`
}

// summarize returns the summary as one line of JSON. err is that of the search.
func (f *file) summarize(r *search.Result, err error) string {
	s := f.summary
	s.Unsearched, s.Uncommitted, s.LeftOut = r.Unsearched, r.Uncommitted, r.LeftOut
	s.Undecoded = f.q.decoding.reasonFor(s.AsStored + s.LeftOut.Undecoded)
	switch {
	case err != nil:
		s.Error = fmt.Sprintf("%.300s", errorOf(err, f.q.client).Message)
	case len(r.Failed) > 0:
		p := slices.Min(slices.Collect(maps.Keys(r.Failed)))
		s.Error = fmt.Sprintf("%d of the partitions can't be read; partition %d: %.300s", len(r.Failed), p,
			errorOf(r.Failed[p], f.q.client).Message)
	case r.Late:
		s.Error = fmt.Sprintf("a download ends after %.0f minutes: choose one partition, or a later offset", downloadTime.Minutes())
	}
	s.Complete = s.Error == "" && s.Unsearched == 0 && s.LeftOut == search.LeftOut{} && s.Shortened == 0
	text, _ := json.Marshal(s) // numbers and strings have no errors
	return string(text)
}

// warnOfLimit warns if the limit may cut a file. Only its end shows whether it did: not each offset has a record that is selected.
func warnOfLimit(response http.Header, offsets int64, limit int) {
	if offsets > int64(limit) {
		input.Warn(response, "the file may be cut: there are %d offsets to search, and it ends after %d records. Raise limit, up to %d. "+
			"The trailer %s says what was left out", offsets, limit, maxDownload, summaryTrailer)
	}
}
