package importer

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestNoAllowIsCopiedOrLeftWithoutItsDeny(t *testing.T) {
	for _, c := range []struct {
		failing string
		with    error
		want    string
		gone    bool
	}{
		{"", nil, "+deny +allow -allow -deny", true},
		{"+deny", kerr.RequestTimedOut, "-allow", false},
		{"+deny", kerr.InvalidRequest, "+allow -allow -deny", true},
		{"-allow", kerr.RequestTimedOut, "+deny +allow", false},
	} {
		var done []string
		step := func(sign string) func(context.Context, []string) (int, error) {
			return func(_ context.Context, rules []string) (int, error) {
				name := sign + strings.Join(rules, ",")
				if name == c.failing {
					return 0, c.with
				}
				done = append(done, name)
				return len(rules), nil
			}
		}
		kind := ruleKind[string]{add: step("+"), remove: step("-"), denies: func(rule string) bool { return rule == "deny" }}
		var i Importer
		i.Say = func(string) {}
		gone, err := kind.replace(t.Context(), &i, []string{"allow", "deny"}, []string{"allow", "deny"})
		if !slices.Equal(done, strings.Fields(c.want)) || gone != c.gone || !errors.Is(err, c.with) {
			t.Errorf("%q fails with %v: got %v, %v and %v, want %s, %v and that error", c.failing, c.with, done, gone, err, c.want, c.gone)
		}
	}
}
