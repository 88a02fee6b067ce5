package http

import (
	"encoding/json"
	"net/http"
	"strconv"
)

// Verified is one line of the response to POST /admin/logs/verify: the log of a partition on this node. The last line has
// only Error if the verification was not completed.
type Verified struct {
	Topic     string   `json:"topic,omitempty"`
	Partition int32    `json:"partition"`
	Log       string   `json:"log,omitempty"`
	Bytes     int64    `json:"bytes"`
	Damage    []Damage `json:"damage,omitempty"`
	// Repaired is set if the damaged log was fetched from another replica.
	Repaired bool   `json:"repaired,omitempty"`
	Error    string `json:"error,omitempty"`
}

// Damage is a damaged range of a file.
type Damage struct {
	File   string `json:"file"`
	From   int64  `json:"from"`
	To     int64  `json:"to"`
	Index  uint64 `json:"first_index"`
	Reason string `json:"reason"`
}

// verify verifies the logs of this node, and sends a line for each as soon as it is done.
func (a *administration) verify(w http.ResponseWriter, q *http.Request) {
	rate, err := strconv.ParseInt(q.URL.Query().Get("rate"), 10, 64)
	if err != nil || rate < 0 {
		reply(w, http.StatusBadRequest, Failure{Error: "?rate= is the number of bytes to read in a second, or 0 for no limit"})
		return
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines, flusher := json.NewEncoder(w), http.NewResponseController(w)
	send := func(v Verified) {
		limitWriting(w)
		_ = lines.Encode(v) // fails only if the client is gone, which ends the request's context
		_ = flusher.Flush()
	}
	if err := a.verifyLogs(q.Context(), rate, send); err != nil {
		send(Verified{Error: err.Error()})
	}
}
