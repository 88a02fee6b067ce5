package schema

import (
	"bytes"
	"encoding/json"

	"github.com/tidwall/gjson"
)

// quickDepth is how deep a text may nest for gjson, which recurses without a limit.
const quickDepth = 1000

// IsJSON is json.Valid, and several times as fast for ordinary texts.
func IsJSON(text []byte) bool {
	if len(text) <= quickDepth || bytes.Count(text, []byte("["))+bytes.Count(text, []byte("{")) <= quickDepth {
		return gjson.ValidBytes(text)
	}
	return json.Valid(text)
}
