package spellings

import (
	"strings"
	"testing"
)

func TestOffsetsOfOtherToolsAreTranslated(t *testing.T) {
	for text, want := range map[string]string{
		"beginning": "from=start", "newest": "from=end", "47": "from=47", "47:": "from=47", "-3": "from=-3", "-0": "from=end",
		":end": "from=start until-end=true", "5:end": "from=5 until-end=true", "@-1h:end": "from=-1h until-end=true",
		"s@1700000000123": "from=2023-11-14T22:13:20.123Z", "@1700000000123": "from=2023-11-14T22:13:20.123Z",
		"@1700000000": "from=2023-11-14T22:13:20.000Z", "@2026-01-02": "from=2026-01-02T00:00:00.000Z",
		"@2026-01-02T03:04:05Z": "from=2026-01-02T03:04:05Z",
		"":                      "", "+2": "", "1:5": "", "1-5": "", ":5": "", "e@1700000000123": "", "@1h": "", "@12": "", "@-2h:-1h": "",
	} {
		flags, err := translateOffset(text)
		if got := strings.Join(flags, " "); got != want || (err == nil) != (want != "") {
			t.Errorf("-o %s: got %q, %v, want %q", text, got, err, want)
		}
	}
}
