package input

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/magiconair/properties"
)

// NoClientProperty is the warning for a Kafka client's file of which nothing is used. It names no key, which may be a stray password.
const NoClientProperty = "the file has no effect, as it sets none of the properties that Troupe reads: write lines such as " +
	"bootstrap.servers=HOST:PORT, with Kafka's names and without a prefix such as spring.kafka"

// escapedPair matches a character beyond U+FFFF as Java escapes it, or else an escaped backslash, which begins no such escape.
var escapedPair = regexp.MustCompile(`\\\\|\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}`)

// ParseProperties parses the format of java.util.Properties. A text that is not UTF-8 is Latin-1, as Kafka's tools read all such
// files. The error shows nothing of the text, which may have passwords.
func ParseProperties(text string) (map[string]string, error) {
	if !utf8.ValidString(text) {
		letters := make([]rune, len(text))
		for i := range len(text) {
			letters[i] = rune(text[i])
		}
		text = string(letters)
	}
	text = escapedPair.ReplaceAllStringFunc(text, func(pair string) string { // the library would decode each half to U+FFFD
		if pair == `\\` {
			return pair
		}
		high, _ := strconv.ParseUint(pair[2:6], 16, 16)
		low, _ := strconv.ParseUint(pair[8:], 16, 16)
		return string(utf16.DecodeRune(rune(high), rune(low)))
	})
	loader := properties.Loader{Encoding: properties.UTF8, DisableExpansion: true}
	p, err := loader.LoadBytes([]byte(joinContinuedLines(text)))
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
