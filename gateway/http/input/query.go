package input

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/spelling"
)

// CheckQuery returns an error if URL.Query would lose a parameter that the request takes: one that is malformed, misspelled, or given
// twice. A known name that ends with "..." may be repeated. Other parameters add a warning to the response.
func CheckQuery(response http.Header, u *url.URL, known ...string) error {
	if u.RawQuery == "" {
		return nil
	}
	if len(known) == 0 {
		Warn(response, "ignored the query %.80s: this request takes no parameters", u.RawQuery)
		return nil
	}
	given, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return fmt.Errorf("invalid query: %w: separate parameters with &, and write ; as %%3B and %% as %%25", err)
	}
	var absent []string
	for _, name := range known {
		name, repeats := strings.CutSuffix(name, "...")
		switch values := slices.Compact(given[name]); {
		case len(values) == 0:
			absent = append(absent, name)
		case len(values) > 1 && !repeats:
			return fmt.Errorf("invalid parameter %s: got %.40q and %.40q, want one value", name, values[0], values[1])
		}
		delete(given, name)
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		meant := func(one string) bool { return spelling.Resembles(spelling.Fold(name), spelling.Fold(one)) }
		if i := slices.IndexFunc(absent, meant); i >= 0 {
			return fmt.Errorf("unknown parameter %.40q: did you mean %s?", name, absent[i])
		}
		Warn(response, "ignored the unknown parameter %.40s", name)
	}
	return nil
}
