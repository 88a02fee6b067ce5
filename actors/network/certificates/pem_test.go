package certificates

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

func TestPEMIsReadAsEditorsAndPropertiesLeaveIt(t *testing.T) {
	const block = "-----BEGIN CERTIFICATE-----\nQUJD\nRA==\n-----END CERTIFICATE-----\n"
	const want = block + block
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(want)
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"plain":            want,
		"byte-order marks": "\uFEFF" + block + "\uFEFF" + block,
		"UTF-16":           wide,
		"one line":         strings.ReplaceAll(want, "\n", " "),
		"indented":         "  " + strings.ReplaceAll(want, "\n", "\r\n  "),
		"no last line end": strings.TrimSpace(block) + block,
	} {
		if got := string(NormalizePEM([]byte(text))); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
