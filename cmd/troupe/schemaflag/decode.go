package schemaflag

import (
	"context"
	"fmt"
	"strings"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

// DecodeToJSON returns a key or value as consume prints it, and what that loses.
func DecodeToJSON(ctx context.Context, d *schemajson.Decoder, p schemaid.Part) (_ []byte, _ *PartSchema, loss string, _ error) {
	decoded, err := d.Decode(ctx, p)
	if err != nil {
		return nil, nil, "", err
	}
	if !isBelowDelete(decoded.JSON) {
		decoded.JSON = []byte(EscapeInJSON(string(decoded.JSON)))
	}
	return decoded.JSON, &PartSchema{decoded.Schema, decoded.Message, d.Framing}, decoded.Loss, nil
}

// isBelowDelete reports whether text has only the ASCII characters before DEL, of which EscapeInJSON changes none.
func isBelowDelete(text []byte) bool {
	for _, c := range text {
		if c > '~' {
			return false
		}
	}
	return true
}

// EscapeInJSON escapes the characters that valid JSON may contain and a terminal would obey. The JSON means the same afterwards.
func EscapeInJSON(text string) string {
	var b strings.Builder
	b.Grow(len(text))
	for _, r := range text {
		if r > '~' && cli.IsControl(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
