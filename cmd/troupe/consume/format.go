package consume

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/client"
)

const FormatHelp = `In --format,
  %t  topic             %k  key            %K  length of the key, -1 for null
  %p  partition         %v  value          %V  length of the value, -1 for null
  %o  offset            %h  headers, as k=v,k=v
  %T  timestamp, in milliseconds           %D  timestamp, as RFC 3339
  %%  a percent sign    \n \t \r \0 \\     \xNN  a byte`

// recordFormat prints one record. The writer keeps its first error, so errors are not checked here.
type recordFormat func(w *bufio.Writer, r *client.Message)

// ParseFormat compiles a template into functions that print its parts.
func ParseFormat(template, null string) (recordFormat, error) {
	var pieces []recordFormat
	for len(template) > 0 {
		literal, n := template[:1], 1
		var piece recordFormat
		var err error
		switch template[0] {
		case '%':
			piece, n, err = verb(template, null)
		case '\\':
			literal, n, err = Escape(template)
		default:
			if n = strings.IndexAny(template, `%\`); n < 0 {
				n = len(template)
			}
			literal = template[:n]
		}
		if err != nil {
			return nil, err
		}
		if piece == nil {
			piece = func(w *bufio.Writer, _ *client.Message) { w.WriteString(literal) }
		}
		pieces = append(pieces, piece)
		template = template[n:]
	}
	return func(w *bufio.Writer, r *client.Message) {
		for _, piece := range pieces {
			piece(w, r)
		}
	}, nil
}

var formatModifier = lazyregexp.New(`%[a-zA-Z]\{(hex|base64|unpack|go|strftime|big|little|byte|ascii|bool|[^}]*%[kv]=)`)

// CheckForeignFormat returns an error for a template that is valid, but means something else to rpk.
func CheckForeignFormat(template string) error {
	if formatModifier.MatchString(strings.ReplaceAll(template, "%%", "")) {
		return errors.New("rpk's modifiers in braces are not supported, and would be printed as text; --json has binary data as base64")
	}
	return nil
}

// verb parses the "%x" at the beginning of text. It returns the function that prints it, and its length.
func verb(text, null string) (recordFormat, int, error) {
	if len(text) < 2 {
		return nil, 0, errors.New("the format ends with a single %; write %% for a percent sign")
	}
	number := func(of func(*client.Message) int64) recordFormat {
		return func(w *bufio.Writer, r *client.Message) { w.Write(strconv.AppendInt(w.AvailableBuffer(), of(r), 10)) }
	}
	bytesOr := func(of func(*client.Message) []byte) recordFormat {
		return func(w *bufio.Writer, r *client.Message) {
			if b := of(r); b != nil {
				w.Write(b)
			} else {
				w.WriteString(null)
			}
		}
	}
	verbs := map[byte]recordFormat{
		'%': func(w *bufio.Writer, _ *client.Message) { w.WriteByte('%') },
		't': func(w *bufio.Writer, r *client.Message) { w.WriteString(r.Topic) },
		'D': func(w *bufio.Writer, r *client.Message) { w.WriteString(cli.RFC3339(r.Time)) },
		'h': printHeaders,
		'p': number(func(r *client.Message) int64 { return int64(r.Partition) }),
		'o': number(func(r *client.Message) int64 { return r.Offset }),
		'T': number(func(r *client.Message) int64 { return r.Time.UnixMilli() }),
		'K': number(func(r *client.Message) int64 { return lengthOrNull(r.Key) }),
		'V': number(func(r *client.Message) int64 { return lengthOrNull(r.Value) }),
		'k': bytesOr(func(r *client.Message) []byte { return r.Key }),
		'v': bytesOr(func(r *client.Message) []byte { return r.Value }),
	}
	verbs['s'], verbs['S'], verbs['d'] = verbs['v'], verbs['V'], verbs['T'] // as in kcat and rpk
	piece, ok := verbs[text[1]]
	if !ok {
		return nil, 0, fmt.Errorf("%%%c is not supported; --help lists what is", text[1])
	}
	return piece, 2, nil
}

// Escape parses the backslash escape at the beginning of text. It returns the character that it stands for, and its
// length.
func Escape(text string) (string, int, error) {
	simple := map[byte]string{'n': "\n", 't': "\t", 'r': "\r", '0': "\x00", '\\': "\\"}
	if len(text) >= 2 {
		if literal, ok := simple[text[1]]; ok {
			return literal, 2, nil
		}
		if text[1] == 'x' && len(text) >= 4 {
			if b, err := strconv.ParseUint(text[2:4], 16, 8); err == nil {
				return string([]byte{byte(b)}), 4, nil
			}
		}
	}
	return "", 0, fmt.Errorf(`%q is not an escape; use \n \t \r \0 \\ or \xNN`, text[:min(len(text), 4)])
}

func printHeaders(w *bufio.Writer, r *client.Message) {
	for i, h := range r.Headers {
		if i > 0 {
			w.WriteByte(',')
		}
		w.WriteString(h.Key)
		w.WriteByte('=')
		w.Write(h.Value)
	}
}

func lengthOrNull(b []byte) int64 {
	if b == nil {
		return -1
	}
	return int64(len(b))
}

// shownRecord is a record as one line of JSON. Keys and values that are not valid UTF-8 are encoded as base64.
type shownRecord struct {
	Topic     string        `json:"topic"`
	Partition int32         `json:"partition"`
	Offset    int64         `json:"offset"`
	Timestamp string        `json:"timestamp"`
	Key       *string       `json:"key"`
	KeyRaw    []byte        `json:"key_base64,omitempty"`
	Value     *string       `json:"value"`
	ValueRaw  []byte        `json:"value_base64,omitempty"`
	Headers   []shownHeader `json:"headers,omitempty"`
}

type shownHeader struct {
	Key      string  `json:"key"`
	KeyRaw   []byte  `json:"key_base64,omitempty"`
	Value    *string `json:"value"`
	ValueRaw []byte  `json:"value_base64,omitempty"`
}

// jsonLine prints a record as one line of JSON.
func jsonLine(w *bufio.Writer, r *client.Message) {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	// Strings and numbers can always be encoded, and the writer keeps its error until it is flushed.
	_ = e.Encode(ShowRecord(r))
}

func ShowRecord(r *client.Message) shownRecord {
	s := shownRecord{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: cli.RFC3339(r.Time)}
	s.Key, s.KeyRaw = textOrRaw(r.Key)
	s.Value, s.ValueRaw = textOrRaw(r.Value)
	for _, h := range r.Headers {
		shown := shownHeader{Key: h.Key}
		_, shown.KeyRaw = textOrRaw([]byte(h.Key))
		shown.Value, shown.ValueRaw = textOrRaw(h.Value)
		s.Headers = append(s.Headers, shown)
	}
	return s
}

func textOrRaw(b []byte) (text *string, raw []byte) {
	if b == nil {
		return nil, nil
	}
	if !utf8.Valid(b) {
		return nil, b
	}
	s := string(b)
	return &s, nil
}
