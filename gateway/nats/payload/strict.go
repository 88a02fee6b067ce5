package payload

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// DecodeStrictly is Decode for requests in which every unknown member is an error.
func DecodeStrictly(text []byte, request any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(request); errors.Is(err, io.EOF) {
		return errors.New("it is empty")
	} else if err != nil {
		return err
	}
	if len(bytes.TrimSpace(text[d.InputOffset():])) > 0 {
		return errors.New("there is more after its end")
	}
	return nil
}
