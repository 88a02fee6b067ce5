package cli

import (
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/gateway/auth"
)

var (
	// typedDN matches TYPE:NAME with a distinguished name, and attribute the beginning of a further part of one.
	typedDN   = lazyregexp.New(`^[^:=]+:[\w.]+=`)
	attribute = lazyregexp.New(`^\s*[\w.]+=`)
	// OpenQuote matches TYPE:"NAME without the closing quote.
	OpenQuote = lazyregexp.New(`^[^:"]+:"[^"]*$`)
)

// RejoinNames returns the items TYPE:NAME of a list that was split at every comma. A comma is part of a name if that is in quotes, or
// is a distinguished name as certificates have it: user:CN=ann,OU=billing.
func RejoinNames(parts []string) (items []string) {
	for _, part := range parts {
		last := ""
		if len(items) > 0 {
			last = items[len(items)-1]
		}
		switch {
		case OpenQuote.MatchString(last) && strings.HasSuffix(part, `"`):
			items[len(items)-1] = strings.Replace(last, `"`, "", 1) + "," + strings.TrimSuffix(part, `"`)
		case OpenQuote.MatchString(last), typedDN.MatchString(last) && (attribute.MatchString(part) || strings.HasSuffix(last, `\`)):
			items[len(items)-1] += "," + part
		default:
			items = append(items, part)
		}
	}
	return items
}

// PrincipalOf returns the principal of NAME or TYPE:NAME.
func PrincipalOf(text string) (string, error) {
	if !strings.Contains(text, ":") {
		text = "User:" + text
	}
	p, err := auth.ParsePrincipal(text)
	if err != nil {
		return "", misuse{err}
	}
	return p.String(), nil
}
