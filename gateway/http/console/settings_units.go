package console

import (
	"net/http"

	"github.com/troupe/troupe/gateway/ops/units"
)

// convertUnits replaces durations and sizes in configs by the plain numbers that the nodes take.
func convertUnits(configs map[string]*string) error {
	for key, text := range configs {
		if text == nil {
			continue
		}
		plain, err := units.ConfigValue(key, *text)
		if err != nil {
			return fail(http.StatusUnprocessableEntity, "%v", err)
		}
		*text = plain
	}
	return nil
}

// previewValue responds with what a change of the config name to value would store, so that the pages need no parser of their own.
func previewValue(q *request) (any, error) {
	given, err := q.query("name", "value")
	if err != nil {
		return nil, err
	}
	value := given.Get("value")
	err = convertUnits(map[string]*string{given.Get("name"): &value})
	return value, err
}
