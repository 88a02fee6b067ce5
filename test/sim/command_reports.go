package sim

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/wal/record"
)

const (
	reportFormat   = `"processed TOPIC PARTITION OFFSET"`
	maxReportBytes = 1 << 20
)

var (
	// reportPattern may be anywhere in a line, as loggers add prefixes, and threads may print before another's line has ended.
	reportPattern = lazyregexp.New(`processed[ \t]+([\w.-]+)[ \t]+(\d{1,9})[ \t]+(\d{1,18})`)
	idPattern     = lazyregexp.New(`(?i)rec-\d{5}`)
)

// parseReports returns the ids of the records that a text reports. Other positions are no error: an application may also read other
// topics, and some clients deliver transaction markers.
func (s *commandStage) parseReports(text string) (ids []string) {
	for _, found := range reportPattern.FindAllStringSubmatch(text, -1) {
		partition, _ := strconv.Atoi(found[2]) // the pattern admits only numbers that fit
		offset, _ := strconv.ParseInt(found[3], 10, 64)
		if r := s.trial.records.at(client.TopicPartition{Topic: found[1], Partition: int32(partition)}, offset); r != nil {
			ids = append(ids, r.id)
		} else {
			topics := strings.Join(s.command.topics(), " or ")
			s.unusable.Store(new(fmt.Sprintf("the report %.300q names no record of %s", found[0], topics)))
		}
	}
	return ids
}

// mixedReports finds the words of a report that another thread's report has interrupted.
var mixedReports = lazyregexp.New(`processed *processed|processed +[\w.-]+ *\d* *processed`)

func (i *commandInstance) readLine(line string) {
	i.keepLine(line)
	if !i.stage.readsLines() {
		return
	}
	isInLine := func(topic string) bool { return strings.Contains(line, topic) }
	if mixedReports.MatchString(line) && slices.ContainsFunc(i.stage.command.topics(), isInLine) {
		i.stage.fail("the threads of instance %s mix their reports, as in %.200q: print each line as one string", i.name, line)
	}
	if ids := i.stage.parseReports(line); len(ids) > 0 {
		i.stage.printsReports.Store(true)
		i.trial.countProcessed(i.name, ids...)
		i.trial.sawWrite(i.name, ids)
	}
}

func (i *commandInstance) readErrorLine(line string) {
	i.keepLine(line)
	if i.trial.app.Output == "" && reportPattern.MatchString(line) {
		i.stage.unusable.Store(new("reports on standard error don't count"))
	}
}

func (i *commandInstance) keepLine(line string) {
	if len(i.stage.parseReports(line)) == 0 {
		i.printed.add(line)
	}
	if printed := i.stage.command.Printed; printed != nil {
		printed(i.name + ": " + line)
	}
}

// serveReport is Process over HTTP.
func (i *commandInstance) serveReport(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxReportBytes))
	if err != nil || r.Method != http.MethodPost || !reportPattern.Match(body) {
		problem := fmt.Sprintf("invalid report: got %s with %.80q, want POST with up to 1 MiB of lines %s", r.Method, body, reportFormat)
		i.stage.unusable.Store(&problem)
		http.Error(w, problem, http.StatusBadRequest)
		return
	}
	ids := i.stage.parseReports(string(body))
	if len(ids) == 0 || i.trial.app.Output != "" {
		return
	}
	i.stage.usesHTTP.Store(true)
	i.noteRecords(ids, i.name+" begins to process it")
	time.Sleep(i.trial.drawWriteTime(i.name, ids[0]) / 10) // real time is dearer than virtual time
	if !i.awaitWrite(r.Context(), ids) {
		i.noteRecords(ids, "not processed by "+i.name+": its report gets the status 503")
		http.Error(w, ErrWriteFailed.Error(), http.StatusServiceUnavailable)
	} else if i.proxy.Traffic.Pass(r.Context()) {
		i.trial.countProcessed(i.name, ids...)
		i.trial.sawWrite(i.name, ids)
	}
}

// awaitWrite lets faults strike before a write, and reports false if it has to fail. It returns early if ctx ends.
func (i *commandInstance) awaitWrite(ctx context.Context, ids []string) bool {
	for _, id := range ids {
		i.stage.rejectedWrites.Delete(id)
	}
	reject := func() bool {
		i.excused.Store(true)
		for _, id := range ids {
			i.stage.rejectedWrites.Store(id, true)
		}
		return false
	}
	if !i.trial.passStore(ctx, i.gone) {
		return reject()
	}
	if t := i.trial.reach(beforeProcessing, i.name, len(ids)); t != nil {
		when := fmt.Sprintf("%s record %q", beforeProcessing, ids[0])
		if t.fault.action == failWrite {
			defer t.spring(when)
			return reject()
		}
		i.excused.Store(true) // it may time out
		i.noteRecords(ids, "the write of "+i.name+" is slow")
		select {
		case <-time.After(t.springAround(when, 0)):
		case <-ctx.Done():
		}
	}
	i.writes.Pass(ctx)
	return true
}

func (i *commandInstance) noteRecords(ids []string, text string) {
	i.trial.noteRecords(i.name, ids, text)
}

// extractIDs returns each id in the parts once, in the order of publication.
func extractIDs(parts ...[]byte) (ids []string) {
	for _, part := range parts {
		for _, id := range idPattern.FindAll(part, -1) {
			ids = append(ids, strings.ToLower(string(id)))
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// findResultIDs implements App.OutputIDs. It leaves out the records that need no result.
func (s *commandStage) findResultIDs(result client.Message) []string {
	parts := [][]byte{result.Value, result.Key}
	for _, h := range result.Headers {
		parts = append(parts, h.Value)
	}
	ids := extractIDs(parts...)
	if len(ids) == 0 && slices.Contains(s.trial.app.resultTopics(), result.Topic) {
		s.unusable.Store(new(fmt.Sprintf("the result %.80q has no id", result.Value)))
	}
	return slices.DeleteFunc(ids, func(id string) bool { return !s.trial.records.has(id) })
}

// findIDs returns the ids in batches of results.
func (s *commandStage) findIDs(batches []byte) (ids []string) {
	for b, rest, err := record.Next(batches); err == nil; b, rest, err = record.Next(rest) {
		for r, err := range b.Records() {
			if err != nil {
				break // the broker rejects the batch
			}
			m := client.Message{Key: r.Key, Value: r.Value}
			for _, h := range r.Headers {
				m.Headers = append(m.Headers, client.Header{Value: h.Value})
			}
			ids = append(ids, s.findResultIDs(m)...)
		}
	}
	return ids
}

// lastLines keeps the end of a command's output. It is safe for concurrent use.
type lastLines struct {
	mu    sync.Mutex
	lines []string
}

// quotedLines usually reach the first line of a stack trace.
const quotedLines = 50

func (l *lastLines) add(line string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(0, len(l.lines)+1-quotedLines):], fmt.Sprintf("\n    %.300s", line))
}

// quote returns lines that continue a message.
func (l *lastLines) quote(who string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) == 0 {
		return "\n" + who + " has printed no message"
	}
	return "\n" + who + " has printed last:" + strings.Join(l.lines, "")
}
