package conn

import (
	"io"
	"reflect"
	"slices"
)

// maxResponseBytes bounds a response without records. Clients accept 100 MB by default.
const maxResponseBytes = 256 << 20

// reserveEncoded makes room for the encoded response of an API whose AnswerSize can only be a guess: a group's members may share
// one long list of topics, which the response repeats for each. It may wait, as the call is the only one of its connection.
func (o *Outgoing) reserveEncoded(c *Call) error {
	r, isResponse := c.answer.(response)
	if c.api.AnswerSize == nil || !isResponse {
		return nil
	}
	size := encodedSize(reflect.ValueOf(r.Response))
	if size > maxResponseBytes {
		return frameErrorf("the response to a %s request has more than %d MiB: request less at a time", c.api.Name, maxResponseBytes>>20)
	}
	if !c.reserveAhead(size - c.reservedAhead) {
		return io.EOF
	}
	o.Text = slices.Grow(o.Text, size)
	return nil
}

// encodedSize returns a little more than what a part of a response is encoded to.
func encodedSize(v reflect.Value) (size int) {
	const lengthSize = 4
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return lengthSize
		}
		return encodedSize(v.Elem())
	case reflect.String:
		return lengthSize + v.Len()
	case reflect.Slice:
		if element := v.Type().Elem(); element.Kind() <= reflect.Array { // numbers and ids
			return lengthSize + v.Len()*int(element.Size())
		}
		for i := 0; i < v.Len() && size <= maxResponseBytes; i++ {
			size += encodedSize(v.Index(i))
		}
		return lengthSize + size
	case reflect.Struct:
		for i := range v.NumField() {
			size += encodedSize(v.Field(i))
		}
		return size
	}
	return int(v.Type().Size())
}
