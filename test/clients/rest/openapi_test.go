//go:build e2e

package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/troupe/troupe/gateway/http/rest"
)

// pathParameter is a parameter in a path of the description.
var pathParameter = regexp.MustCompile(`\\\{\w+\\\}`)

// checkDescribed checks an answer against the OpenAPI document that the node serves. Every request of these tests is checked.
func (c caller) checkDescribed(method, path string, a answer) {
	c.Helper()
	r, err := c.http.Get(c.url + "/openapi.json")
	if err != nil {
		c.Fatal(err)
	}
	defer r.Body.Close()
	var all rest.OpenAPI
	if err := json.NewDecoder(r.Body).Decode(&all); err != nil {
		c.Fatal(err)
	}
	path, _, _ = strings.Cut(path, "?")
	for described, methods := range all.Paths {
		fits := regexp.MustCompile("^" + pathParameter.ReplaceAllString(regexp.QuoteMeta(described), "[^/]+") + "$")
		o, found := methods[strings.ToLower(method)]
		if !found || !fits.MatchString(path) {
			continue
		}
		response, found := o.Responses[fmt.Sprint(a.status)]
		if !found && a.status >= 400 {
			response, found = o.Responses["default"]
		}
		media, known := response.Content[a.header.Get("Content-Type")]
		switch {
		case !found || !known && a.status != http.StatusNoContent:
			c.Errorf("%s %s: got %d with %s, which is not described", method, path, a.status, a.header.Get("Content-Type"))
		case known:
			if why := mismatch(media.Schema, decode[any](c.T, a)); why != "" {
				c.Errorf("%s %s: got %.300s, which the description does not allow: %s", method, path, a.body, why)
			}
		}
		return
	}
	c.Errorf("%s %s is not described", method, path)
}

// mismatch returns why a value does not fit a schema, or "".
func mismatch(schema map[string]any, v any) string {
	kind, _ := schema["type"].(string)
	if kind == "" || v == nil && schema["nullable"] == true {
		return ""
	}
	fits := false
	switch v := v.(type) {
	case string:
		fits = kind == "string"
	case bool:
		fits = kind == "boolean"
	case float64:
		fits = kind == "integer" && v == float64(int64(v))
	case []any:
		fits = kind == "array"
		for _, one := range v {
			if why := mismatch(schema["items"].(map[string]any), one); why != "" {
				return why
			}
		}
	case map[string]any:
		fits = kind == "object"
		for name, one := range v {
			member, found := schema["additionalProperties"].(map[string]any)
			if properties, ok := schema["properties"].(map[string]any); ok {
				member, found = properties[name].(map[string]any)
			}
			if !found {
				return name + " is not there"
			}
			if why := mismatch(member, one); why != "" {
				return name + ": " + why
			}
		}
	}
	if !fits {
		return fmt.Sprintf("%.100v is no %s", v, kind)
	}
	return ""
}
