package guard

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// maxBodyBytes is the limit of a request's body.
	maxBodyBytes = 4 << 20
	// maxBodyTime is how long a client may take to send a body, without the time that the request waits for memory.
	maxBodyTime = 10 * time.Second
	// firstBodyBytes is the size of the first buffer for a body. It grows with what has arrived, not with what was announced.
	firstBodyBytes = 16 << 10
)

// Cost states the memory that a JSON body takes until its request ends.
type Cost struct {
	// PerByte is multiplied by the size of the body, and PerValue by the number of its array elements and object members.
	PerByte, PerValue int
	// Depth is the number of levels that are decoded. Deeper values stay text, and are not counted.
	Depth int
	// MaxValues is the limit of the values.
	MaxValues int
}

// TooLarge is the error for a body that exceeds a limit.
type TooLarge struct {
	Limit int
	// Unit is what the limit counts.
	Unit string
}

func (e *TooLarge) Error() string {
	return fmt.Sprintf("the body has more than %d %s: split it into several requests", e.Limit, e.Unit)
}

// ReadJSON returns the body, and reserves the memory for decoding it. Afterwards the request may last any time.
func (c *Call) ReadJSON(cost Cost) ([]byte, error) {
	ctx := c.Request.Context()
	text, err := ReadBody(c.ResponseWriter, c.Request, maxBodyBytes, func(n int) error { return Reserve(ctx, n) })
	if err != nil {
		return nil, err
	}
	values := countValues(text, cost.Depth)
	if values > cost.MaxValues {
		return nil, &TooLarge{cost.MaxValues, "array elements and object members"}
	}
	return text, Reserve(ctx, cost.PerByte*len(text)+cost.PerValue*values)
}

// DiscardBody receives the body of a request that needs none. Afterwards the request may last any time.
func (c *Call) DiscardBody() error {
	if _, err := io.Copy(io.Discard, http.MaxBytesReader(c.ResponseWriter, c.Request.Body, maxBodyBytes)); err != nil {
		return bodyError(err)
	}
	c.AllowWaiting()
	return nil
}

// AllowWaiting lets the request take longer than its client may take to send it.
func (c *Call) AllowWaiting() { setReadDeadline(c.ResponseWriter, time.Time{}) }

// BeforeBody calls wait, which may take any time, and returns its error. The time for sending the body begins afterwards.
func (c *Call) BeforeBody(wait func() error) error {
	return withoutDeadline(c.ResponseWriter, maxBodyTime, wait)
}

// withoutDeadline calls wait without a read deadline, and then gives the client the time that is left.
func withoutDeadline(w http.ResponseWriter, left time.Duration, wait func() error) error {
	setReadDeadline(w, time.Time{})
	err := wait()
	setReadDeadline(w, clock.System().Now().Add(left))
	return err
}

func setReadDeadline(w http.ResponseWriter, t time.Time) {
	_ = http.NewResponseController(w).SetReadDeadline(t) // fails only where there is no connection
}

func bodyError(err error) error {
	if large := new(http.MaxBytesError); errors.As(err, &large) {
		return &TooLarge{int(large.Limit), "bytes"}
	}
	return fmt.Errorf("the body did not arrive: %w", err)
}

// ReadBody returns the body of a request, or *TooLarge if it has more than limit bytes. It calls reserve, which may wait, before its
// buffer grows by n bytes, and returns that error as it is. After an error it also returns what has arrived. Otherwise the request may
// last any time.
func ReadBody(w http.ResponseWriter, q *http.Request, limit int, reserve func(n int) error) (text []byte, err error) {
	from, now, left := http.MaxBytesReader(w, q.Body, int64(limit)), clock.System().Now, maxBodyTime
	most := limit + 1 // with room to read the end
	if n := q.ContentLength; n >= 0 && n < int64(limit) {
		most = int(n) + 1
	}
	for err == nil {
		if len(text) == cap(text) {
			more := max(1, min(max(len(text), firstBodyBytes), most-len(text)))
			if err := withoutDeadline(w, left, func() error { return reserve(more) }); err != nil {
				return text, err
			}
			text = append(make([]byte, 0, len(text)+more), text...)
		}
		var n int
		began := now()
		n, err = from.Read(text[len(text):cap(text)])
		text, left = text[:len(text)+n], left-now().Sub(began)
	}
	if err != io.EOF {
		return text, bodyError(err)
	}
	setReadDeadline(w, time.Time{}) // or it would cancel the request's context
	return text, nil
}

// countValues returns the number of array elements and object members in the first levels of a JSON text. An empty array or object
// counts as if it had one.
func countValues(text []byte, levels int) (n int) {
	depth := 0
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '[', '{':
			depth++
			fallthrough
		case ',':
			if depth > 0 && depth <= levels {
				n++
			}
		case ']', '}':
			depth--
		}
	}
	return n
}
