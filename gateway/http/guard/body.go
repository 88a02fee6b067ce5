package guard

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/budget"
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
	text, err := c.readBody()
	if err != nil {
		return nil, bodyError(err)
	}
	c.AllowWaiting()
	values := countValues(text, cost.Depth)
	if values > cost.MaxValues {
		return nil, &TooLarge{cost.MaxValues, "array elements and object members"}
	}
	return text, Reserve(c.Request.Context(), cost.PerByte*len(text)+cost.PerValue*values)
}

// DiscardBody receives the body of a request that needs none. Afterwards the request may last any time.
func (c *Call) DiscardBody() error {
	if _, err := io.Copy(io.Discard, c.body()); err != nil {
		return bodyError(err)
	}
	c.AllowWaiting()
	return nil
}

// AllowWaiting lets the request take longer than its client may take to send it.
func (c *Call) AllowWaiting() { c.setReadDeadline(time.Time{}) }

func (c *Call) setReadDeadline(t time.Time) {
	_ = http.NewResponseController(c.ResponseWriter).SetReadDeadline(t) // fails only where there is no connection
}

func (c *Call) body() io.Reader {
	return http.MaxBytesReader(c.ResponseWriter, c.Request.Body, maxBodyBytes)
}

func bodyError(err error) error {
	if large := new(http.MaxBytesError); errors.As(err, &large) {
		return &TooLarge{maxBodyBytes, "bytes"}
	}
	return fmt.Errorf("the body did not arrive: %w", err)
}

func (c *Call) readBody() (text []byte, err error) {
	ctx, from, now := c.Request.Context(), c.body(), clock.System().Now
	deadline := now().Add(maxBodyTime)
	most := maxBodyBytes + 1 // with room to read the end
	if n := c.Request.ContentLength; n >= 0 && n < maxBodyBytes {
		most = int(n) + 1
	}
	for err == nil {
		if len(text) == cap(text) {
			more := max(1, min(max(len(text), firstBodyBytes), most-len(text)))
			if !budget.FromContext(ctx).TryGrow(more) {
				left := deadline.Sub(now())
				c.AllowWaiting()
				err = Reserve(ctx, more)
				deadline = now().Add(left)
				if c.setReadDeadline(deadline); err != nil {
					return nil, err
				}
			}
			text = append(make([]byte, 0, len(text)+more), text...)
		}
		var n int
		n, err = from.Read(text[len(text):cap(text)])
		text = text[:len(text)+n]
	}
	if err == io.EOF {
		return text, nil
	}
	return nil, err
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
			if depth <= levels {
				n++
			}
		case ']', '}':
			depth--
		}
	}
	return n
}
