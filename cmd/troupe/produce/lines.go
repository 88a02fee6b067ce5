package produce

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	"github.com/troupe/troupe/gateway/client"
)

// lines converts text into records.
type lines struct {
	separator string // between key and value; "": no keys
	key       string // of every record, if hasKey
	hasKey    bool
	null      string // text that means null, if hasNull
	hasNull   bool
	headers   []string // KEY=VALUE
	schemas   schemaflag.Encoding
	warnings  io.Writer
	// parseJSON is set if each line is a whole record as JSON.
	parseJSON func(line []byte) (*client.Message, error)
	// onPause, if set, is called on any goroutine when the input has run dry.
	onPause func()

	parsed []client.Header
}

// inputLine is where a record is in the input.
type inputLine struct {
	file string
	line int // 0: the whole file
}

func (o inputLine) String() string {
	if o.line == 0 {
		return o.file
	}
	return fmt.Sprintf("%s, line %d", o.file, o.line)
}

// sendFunc must not keep the pointer, whose message is overwritten by the next one.
type sendFunc func(*client.Message, inputLine) error

// check parses the headers.
func (l *lines) check() error {
	for _, h := range l.headers {
		key, value, ok := strings.Cut(h, "=")
		if !ok || key == "" {
			return cli.Misusef("--header %s: want KEY=VALUE", h)
		}
		l.parsed = append(l.parsed, client.Header{Key: key, Value: []byte(value)})
	}
	return nil
}

// each sends a record for each line of the files, or of in if there are none. If whole is set, each file is one
// record.
func (l *lines) each(in io.Reader, files []string, whole bool, limit int, send sendFunc) error {
	if len(files) == 0 {
		return l.eachLine("standard input", in, limit, send)
	}
	for _, name := range files {
		if err := l.eachOf(name, whole, limit, send); err != nil {
			return err
		}
	}
	return nil
}

func (l *lines) eachOf(name string, whole bool, limit int, send sendFunc) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if !whole {
		return l.eachLine(name, f, limit, send)
	}
	text, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	if len(text) > limit {
		return fmt.Errorf("%s is larger than %d bytes; raise --max-batch-bytes, and the topic's max.message.bytes", name, limit)
	}
	if l.schemas.Value.Encoder != nil { // it is text then
		decoded, err := input.ReadText(name, bytes.NewReader(text))
		if err != nil {
			return err
		}
		text = []byte(decoded)
	}
	r := &client.Message{Key: l.fixedKey(), Value: l.maybeNull(text), Headers: l.parsed}
	if err := l.schemas.Encode(r); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return send(r, inputLine{file: name})
}

func (l *lines) eachLine(name string, in io.Reader, limit int, send sendFunc) error {
	if l.parseJSON != nil {
		limit *= jsonExpansion
	}
	if l.onPause != nil {
		in = &pauseReader{in: in, onPause: l.onPause}
	}
	text := input.DecodeText(bufio.NewReaderSize(in, readSize))
	scanner := bufio.NewScanner(text)
	scanner.Buffer(make([]byte, 0, min(64<<10, limit+1)), limit+1)
	scanner.Split(l.splitLines(name, limit))
	n, first, r := 0, true, &client.Message{}
	for scanner.Scan() && !errors.Is(scanner.Err(), context.Canceled) { // an interrupted line is incomplete
		n++
		line := bytes.Clone(scanner.Bytes())
		if l.parseJSON != nil {
			line = bytes.TrimPrefix(line, []byte("\ufeff")) // of files that were concatenated
		}
		if l.skips(line) {
			continue
		}
		if first && l.parseJSON == nil && isPrintedRecord(line) {
			fmt.Fprintf(l.warnings, "warning: %s, line %d is a whole record, and is read as plain text; to copy records with their keys "+
				"and headers, use `troupe consume --json` and --input-format json\n", cli.Printable(name, ""), n)
		}
		first = first && len(bytes.TrimSpace(line)) == 0
		err := l.record(line, r)
		if err = errors.Join(text.Check(line), err); err != nil {
			return fmt.Errorf("%s, line %d: %w", name, n, err)
		}
		if err := send(r, inputLine{name, n}); err != nil {
			return err
		}
	}
	if errors.Is(scanner.Err(), bufio.ErrTooLong) {
		return fmt.Errorf("%s, line %d is longer than %d bytes; raise --max-batch-bytes, and the topic's max.message.bytes", name, n+1,
			limit)
	}
	if err := scanner.Err(); err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return nil
}

// splitLines is bufio.ScanLines with a warning of the first carriage return within a line. That may be data, so it ends no line.
func (l *lines) splitLines(name string, limit int) bufio.SplitFunc {
	n, warned := 0, false
	return func(data []byte, atEOF bool) (int, []byte, error) {
		advance, line, err := bufio.ScanLines(data, atEOF)
		seen := line
		if line == nil && len(data) > limit { // a large file without line feeds fails as one long line
			seen = data[:max(limit, 0)]
		}
		if !warned && bytes.IndexByte(seen, '\r') >= 0 {
			warned = true
			fmt.Fprintf(l.warnings, "warning: %s, line %d has a carriage return (CR) without a line feed, which does not end a record; "+
				"if the lines end in CR alone, convert them with: tr '\\r' '\\n'\n", cli.Printable(name, ""), n+1)
		}
		if line != nil {
			n++
		}
		return advance, line, err
	}
}

// skips reports whether a line is blank, and so lacks the key or the JSON that a record needs.
func (l *lines) skips(line []byte) bool {
	switch {
	case len(bytes.TrimSpace(line)) > 0:
		return false
	case l.parseJSON != nil:
		return true
	case l.separator != "":
		return !bytes.Contains(line, []byte(l.separator))
	}
	return l.schemas.Value.Encoder != nil && l.maybeNull(line) != nil
}

// record converts a line into r, which then refers to the line's memory.
func (l *lines) record(line []byte, r *client.Message) error {
	if l.parseJSON != nil {
		parsed, err := l.parseJSON(line)
		if err != nil {
			return err
		}
		*r = *parsed
		r.Headers = append(r.Headers, l.parsed...)
		return nil
	}
	*r = client.Message{Headers: l.parsed}
	if l.separator == "" {
		r.Key, r.Value = l.fixedKey(), l.maybeNull(line)
		return l.schemas.Encode(r)
	}
	key, value, ok := l.schemas.Cut(line, []byte(l.separator))
	if !ok {
		err := fmt.Errorf("the key separator %q is missing", l.separator)
		if l.separator == `\t` {
			err = fmt.Errorf(`%w; a tab is --key-separator $'\t' in most shells`, err)
		}
		return err
	}
	r.Key, r.Value = l.maybeNull(key), l.maybeNull(value)
	return l.schemas.Encode(r)
}

// fixedKey returns the key of records that have none of their own.
func (l *lines) fixedKey() []byte {
	if !l.hasKey {
		return nil
	}
	return l.maybeNull([]byte(l.key))
}

// maybeNull returns nil if text means null, and otherwise text, which is never nil then.
func (l *lines) maybeNull(text []byte) []byte {
	if l.hasNull && string(text) == l.null {
		return nil
	}
	if text == nil {
		return []byte{}
	}
	return text
}
