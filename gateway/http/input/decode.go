package input

import (
	"net/http"

	"github.com/troupe/troupe/gateway/strictjson"
)

// Decode decodes a body into v. An unknown member that is no misspelling only adds a warning to the response.
func Decode(response http.Header, body []byte, v any) error {
	return strictjson.Rules{Warn: warner(response)}.Decode(body, v)
}

// DecodeLeniently is Decode for the schema registry, whose clients are written for a server that ignores much.
func DecodeLeniently(response http.Header, body []byte, v any) error {
	return strictjson.Rules{Warn: warner(response), Lenient: true}.Decode(body, v)
}

func warner(response http.Header) func(string, ...any) {
	return func(format string, args ...any) { Warn(response, format, args...) }
}
