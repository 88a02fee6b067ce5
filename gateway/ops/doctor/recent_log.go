package doctor

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// maxLogBytes is how much of its log a node keeps for a bundle.
const maxLogBytes = 256 << 10

// RecentLog keeps the last lines of a log in JSON. The zero value is empty.
type RecentLog struct {
	mu    sync.Mutex
	lines []string
	bytes int
}

// Write adds one line.
func (l *RecentLog) Write(line []byte) (int, error) {
	if len(line) > maxLogBytes/4 { // it would displace too many others
		return len(line), nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines, l.bytes = append(l.lines, string(line)), l.bytes+len(line)
	for l.bytes > maxLogBytes {
		l.bytes -= len(l.lines[0])
		l.lines[0], l.lines = "", l.lines[1:]
	}
	return len(line), nil
}

// Redacted returns the lines without any text that could be part of a record or of credentials.
func (l *RecentLog) Redacted() string {
	l.mu.Lock()
	lines := slices.Clone(l.lines)
	l.mu.Unlock()
	var out strings.Builder
	for _, line := range lines {
		var fields map[string]any
		d := json.NewDecoder(strings.NewReader(line))
		d.UseNumber()
		if d.Decode(&fields) == nil {
			redactFields(fields)
			_ = json.NewEncoder(&out).Encode(fields) // it was just decoded
		}
	}
	return out.String()
}

const redacted = "[redacted]"

var (
	// safeFields are listed, and not the others, so that a new field is redacted until somebody has considered it.
	safeFields = strings.Fields("level time message actor at banned cause clock_ahead cluster data directory file group incarnation " +
		"invariant link listener log log_level members partition seed seeds stack state topic values voters")
	// An error may quote the input that it rejects. It is kept only in lines about disks and peers, which have one of ownFields.
	errorFields = strings.Fields("error why reason write_error")
	ownFields   = strings.Fields("log data directory peer seed")

	quotation = lazyregexp.New(`(?s)".*"`)
	errorCode = lazyregexp.New(` \([A-Z]+(_[A-Z]+)+\)$`)
)

func redactFields(fields map[string]any) {
	actor, _ := fields["actor"].(string)
	own := strings.HasPrefix(actor, "partition/") || slices.ContainsFunc(ownFields, func(name string) bool { return fields[name] != nil })
	for name, value := range fields {
		switch value.(type) {
		case json.Number, bool:
			continue
		}
		switch text, _ := value.(string); {
		case name == "message" && strings.HasPrefix(text, "nats: "): // the server quotes what it can't parse
			fields[name] = "nats: " + redacted
		case slices.Contains(safeFields, name):
		case !slices.Contains(errorFields, name):
			fields[name] = redacted
		case own:
			fields[name] = quotation.ReplaceAllString(text, redacted)
		default:
			fields[name] = redacted + errorCode.FindString(text)
		}
	}
}
