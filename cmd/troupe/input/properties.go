package input

import (
	"encoding/json"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/magiconair/properties"
	"golang.org/x/text/encoding/charmap"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// NoClientProperty is the warning for a Kafka client's file of which nothing is used. It names no key, which may be a stray password.
const NoClientProperty = "the file has no effect, as it sets none of the properties that Troupe reads: write lines such as " +
	"bootstrap.servers=HOST:PORT, with Kafka's names and without a prefix such as spring.kafka"

// surrogates matches escaped surrogates, a pair or a half, or else an escaped backslash, which begins no such escape.
var surrogates = lazyregexp.New(`\\\\|\\u[dD][89a-fA-F][[:xdigit:]]{2}(\\u[dD][c-fC-F][[:xdigit:]]{2})?`)

// ParseProperties parses the format of java.util.Properties. A text that is not UTF-8 is Latin-1, as Kafka's tools read all such
// files. The error shows nothing of the text, which may have passwords.
func ParseProperties(text string) (map[string]string, error) {
	if !utf8.ValidString(text) {
		text, _ = charmap.ISO8859_1.NewDecoder().String(text) // each byte is valid
	}
	paired := true
	text = surrogates.ReplaceAllStringFunc(joinContinuedLines(text), func(escape string) (decoded string) {
		if escape == `\\` {
			return escape
		}
		_ = json.Unmarshal([]byte(`"`+escape+`"`), &decoded) // JSON has Java's escapes. The library would decode each half to U+FFFD
		paired = paired && !strings.ContainsRune(decoded, utf8.RuneError)
		return decoded
	})
	if !paired {
		return nil, errors.New(`invalid properties: an escape from \uD800 to \uDFFF is half of a surrogate pair, which UTF-8 can't hold`)
	}
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	p, err := loader.LoadBytes([]byte(text))
	if err != nil {
		return nil, errors.New(`invalid properties: want lines KEY=VALUE, with \\ for a backslash, as in C:\\users`)
	}
	return p.Map(), nil
}

// joinContinuedLines joins each line that ends with a backslash to the next one, and drops comments. The library does the first only
// within values.
func joinContinuedLines(text string) string {
	var joined strings.Builder
	continued := false
	for _, line := range NumberedLines(text) {
		line = strings.TrimLeft(line, " \t\f")
		if !continued && strings.IndexAny(line, "#!") == 0 {
			continue
		}
		if continued = (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1; continued {
			joined.WriteString(line[:len(line)-1])
		} else {
			joined.WriteString(line + "\n")
		}
	}
	return joined.String()
}
