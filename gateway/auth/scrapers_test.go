package auth

import (
	"testing"

	"github.com/troupe/troupe/actors/configs"
)

func TestScrapersAreSingleUsers(t *testing.T) {
	for text, valid := range map[string]bool{"": true, "User:a; User:b": true, "prometheus": false, "User:*": false, "Group:ops": false} {
		if _, err := parseScrapers(map[string]string{configs.Scrapers: text}); (err == nil) != valid {
			t.Errorf("%q: got %v, want it accepted: %t", text, err, valid)
		}
	}
}
