package cli

import (
	"net/http"
	"strings"
	"testing"

	httpapi "github.com/troupe/troupe/gateway/http"
)

func TestCredentialsAreSuggestedOnlyWhereTheNodeCanCheckThem(t *testing.T) {
	for text, want := range map[string]bool{"this request requires authentication": true, "start it with --anonymous-recovery": false} {
		err := new(Operator).refusal(&Access{}, http.StatusUnauthorized, httpapi.Failure{Error: text})
		if strings.Contains(err.Error(), "give --user") != want {
			t.Errorf("got %q, want that it suggests credentials: %v", err, want)
		}
	}
}
