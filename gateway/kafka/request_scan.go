package kafka

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// A request is scanned before it is decoded: each array's length is checked against the elements that are really present, and
// their number determines the memory that the request reserves. Flexible versions encode lengths as varints of length+1, and have
// tagged fields after each struct.

const (
	// maxPlainBytes is the maximum size of requests without record batches.
	maxPlainBytes = 8 << 20
	// maxElements bounds the elements of all arrays of a request together, unless its API has a lower limit.
	maxElements = 500_000
	// maxTags bounds the tagged fields of one request, as Kafka 4.4 does.
	maxTags = 10_000
	// taggedBytesPerTag is how many bytes of a tagged field count as another one, since it may have tagged fields itself.
	taggedBytesPerTag = 32
	// elementMemory is what an element takes while its request is handled: decoded, in messages, and in the response.
	elementMemory = 512
	// Names are repeated for the elements that they contain: a topic's in the error of each partition, a group's in each offset.
	// elementMemory covers ordinaryNames bytes of that, and maxRepeatedBytes bounds the rest.
	ordinaryNames    = 512
	maxRepeatedBytes = 32 << 20
)

// measure returns the memory that a request needs beside its frame. It fails for a request that is cut off or beyond a limit. body is
// what follows the client id.
func (a *api) measure(version int16, body []byte) (memory int, err error) {
	layout := a.layouts[version]()
	w := scanner{rest: body, flexible: layout.flexible, rejectsNull: a.key == kmsg.Produce.Int16()}
	w.skipTags() // of the header
	w.scan(layout.body, 0)
	var problem string
	switch {
	case w.elements > a.maxElements && !w.invalid:
		problem = fmt.Sprintf("has %d array elements: send at most %d in one request", w.elements, a.maxElements)
	case w.tags > maxTags && !w.invalid:
		problem = fmt.Sprintf("has more than %d tagged fields", maxTags)
	case w.invalid:
		problem = "is cut off, or has a null array"
	case w.repeated > maxRepeatedBytes:
		problem = fmt.Sprintf("has names that take more than %d MiB when repeated for their elements: use shorter ones",
			maxRepeatedBytes>>20)
	default:
		// Strings are copied, and come back in the response, also quoted in errors.
		memory = (w.elements+w.tags)*elementMemory + 8*(w.strings+w.repeated) + w.identified
		if !a.inPlace {
			memory += len(body)
		}
		return memory, nil
	}
	return 0, fmt.Errorf("a %s request, version %d, of %d bytes %s", a.name, version, len(body), problem)
}

// scanner walks through a request's fields without decoding them.
type scanner struct {
	rest              []byte
	flexible          bool
	rejectsNull       bool // a null array makes the request invalid
	invalid           bool // the request is invalid: rest is empty, and every further step does nothing
	elements          int
	tags              int
	strings, repeated int // bytes
	identified        int // bytes of model.IdentifiedTag: a record batch, which is copied, and has no tagged fields
}

// scan skips a field, and returns its length if it is a string. names is the length of the strings before it in the structs around it.
func (w *scanner) scan(f *field, names int) (length int) {
	switch f.kind {
	case fixedField:
		w.skip(f.size)
	case stringField:
		length = max(0, w.length(2))
		w.strings += length
		w.skip(length)
	case bytesField:
		w.skip(w.length(4))
	case arrayField:
		for n := w.count(); n > 0 && !w.invalid; n-- {
			w.repeated += max(0, names-ordinaryNames)
			w.scan(&f.parts[0], names)
		}
	case nullableField:
		present := len(w.rest) > 0 && int8(w.rest[0]) != -1
		if w.skip(1); present {
			w.scan(&f.parts[0], names)
		}
	case structField:
		for i := range f.parts {
			names += w.scan(&f.parts[i], names)
		}
		w.skipTags()
	}
	return length
}

func (w *scanner) skip(n int) {
	if n > len(w.rest) {
		w.fail()
		return
	}
	w.rest = w.rest[max(n, 0):]
}

func (w *scanner) fail() { w.invalid, w.rest = true, nil }

// length reads a length: a varint of length+1 in flexible versions, else an integer of width bytes. -1 means null.
func (w *scanner) length(width int) int {
	if w.flexible {
		return w.uvarint() - 1
	}
	if len(w.rest) < width {
		w.fail()
		return 0
	}
	p := w.rest
	w.rest = p[width:]
	if width == 2 {
		return int(int16(binary.BigEndian.Uint16(p)))
	}
	return int(int32(binary.BigEndian.Uint32(p)))
}

// count reads an array's length.
func (w *scanner) count() int {
	n := w.length(4)
	if w.elements += max(n, 0); n < 0 && w.rejectsNull || n > len(w.rest) {
		w.fail()
		return 0
	}
	return n
}

func (w *scanner) uvarint() int {
	v, rest, err := conn.ReadUvarint(w.rest)
	if err != nil {
		w.fail()
		return 0
	}
	w.rest = rest
	return int(v)
}

func (w *scanner) skipTags() {
	if !w.flexible || w.invalid {
		return
	}
	n := w.uvarint()
	for w.tags += n; n > 0 && !w.invalid; n-- {
		tag, size := w.uvarint(), w.uvarint()
		if tag == model.IdentifiedTag {
			w.identified += size
		} else {
			w.tags += size / taggedBytesPerTag
		}
		w.skip(size)
	}
}
