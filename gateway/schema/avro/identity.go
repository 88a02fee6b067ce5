package avro

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

// Store implements schema.Language. It removes comments and the whitespace between the parts of the schema, and nothing else.
func (Language) Store(text string, m *schema.Meter) (string, error) {
	text, err := asJSON(text, m)
	if err != nil {
		return "", err
	}
	var out bytes.Buffer
	err = json.Compact(&out, []byte(text))
	return out.String(), err
}

// Identity implements schema.Language. The order of JSON's keys does not count, nor does it matter how a name is qualified,
// or whether a type is written as "string" or as {"type": "string"}. Everything else counts: documentation, defaults, and
// properties of one's own.
func (Language) Identity(text string, _ bool, m *schema.Meter) (string, error) {
	v, _, err := decode(text, m)
	if err != nil {
		return "", err
	}
	if err := checkNames(v); err != nil {
		return "", err
	}
	if err := m.Charge(namesCost(v)); err != nil {
		return "", err
	}
	out, err := json.Marshal(plainType(v, "")) // sorts the keys of objects
	return string(out), err
}

// maxNameBytes is the limit of a name and of a namespace, which are repeated for each type below them.
const maxNameBytes = 1000

func checkNames(v any) error {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			if err := checkNames(item); err != nil {
				return err
			}
		}
	case map[string]any:
		for key, item := range v {
			if text, ok := item.(string); ok && len(text) > maxNameBytes && (key == "name" || key == "namespace") {
				return fmt.Errorf("the %s %.40q… has %d bytes, and may have %d", key, text, len(text), maxNameBytes)
			}
			if err := checkNames(item); err != nil && key != "default" {
				return err
			}
		}
	}
	return nil
}

// plainType rewrites a type in the one way that Identity compares. space is the namespace around it.
func plainType(v any, space string) any {
	switch v := v.(type) {
	case string:
		return qualified(v, space)
	case []any:
		for i := range v {
			v[i] = plainType(v[i], space)
		}
		return v
	case map[string]any:
		return plainObject(v, space)
	}
	return v
}

func plainObject(o map[string]any, space string) any {
	if len(o) == 1 && o["type"] != nil {
		return plainType(o["type"], space)
	}
	kind, _ := o["type"].(string)
	switch kind {
	case "record", "error", "enum", "fixed":
		if own, ok := o["namespace"].(string); ok {
			space = own
		}
		if name, ok := o["name"].(string); ok {
			if !strings.HasPrefix(name, ".") {
				name = fullName(name, space)
			}
			o["name"] = name
			delete(o, "namespace")
			space = namespaceOf(name)
		}
	case "array":
		o["items"] = plainType(o["items"], space)
	case "map":
		o["values"] = plainType(o["values"], space)
	default:
		o["type"] = plainType(o["type"], space)
	}
	fields, _ := o["fields"].([]any)
	for _, f := range fields {
		if f, ok := f.(map[string]any); ok {
			f["type"] = plainType(f["type"], space)
		}
	}
	return o
}

func qualified(name, space string) string {
	if space == "" || strings.Contains(name, ".") || isPrimitive(name) {
		return name
	}
	return space + "." + name
}

// Names implements schema.Language: it returns the full name of the record.
func (Language) Names(text string, _ *schema.Meter) []string {
	var o struct{ Name, Namespace string }
	if json.Unmarshal([]byte(text), &o) != nil || o.Name == "" {
		return nil
	}
	return []string{fullName(o.Name, o.Namespace)}
}
