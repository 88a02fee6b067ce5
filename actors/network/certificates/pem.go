package certificates

import (
	"bytes"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// loosePEM matches a block without headers, wherever its lines are broken. Files that were concatenated have a mark before each.
var loosePEM = lazyregexp.New(`[ \t\x{FEFF}]*(-----BEGIN [A-Z0-9 ]+-----)([A-Za-z0-9+/=\s]*)(-----END [A-Z0-9 ]+-----)\s*`)

// NormalizePEM returns a text as encoding/pem needs it, which silently skips other blocks. Editors add a byte-order mark or save
// UTF-16, YAML leaves lines indented, and a value in Java's properties has spaces, or nothing, in place of its line ends.
func NormalizePEM(text []byte) []byte {
	if decoded, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), text); err == nil {
		text = decoded
	}
	return loosePEM.ReplaceAllFunc(text, func(block []byte) []byte {
		parts := loosePEM.FindSubmatch(block)
		lines := append([][]byte{parts[1]}, bytes.Fields(parts[2])...)
		return bytes.Join(append(lines, parts[3], nil), []byte("\n"))
	})
}
