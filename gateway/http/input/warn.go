package input

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/strictjson"
)

// listed is how many warnings a response has at most. Proxies reject responses with large headers.
const listed = strictjson.MaxWarnings

// Warn adds a warning to the headers of a response, unless that has the same one, or several, already.
func Warn(response http.Header, format string, args ...any) {
	if len(response["Warning"]) >= listed {
		return
	}
	text := strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, fmt.Sprintf(format, args...))
	if warning := "299 - " + strconv.Quote(text); !slices.Contains(response["Warning"], warning) {
		response.Add("Warning", warning)
	}
}
