package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// The metadata and the rule set of a version are its data contract. Serializers execute the rules, for example to encrypt a field. The
// registry hands both on from version to version, and merges them with those of the configuration.

// versionProperty is a property of the metadata that holds the number of its version.
const versionProperty = "confluent:version"

// decodePart decodes metadata or a rule set. It returns nil for what is not an object.
func (w *work) decodePart(raw json.RawMessage) (part map[string]any, err error) {
	if len(raw) == 0 {
		return nil, nil
	}
	if err := w.ended(); err != nil {
		return nil, err
	}
	if err := w.memory.Charge(schema.ShapeOf(raw).Decoded()); err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	_ = d.Decode(&part) // it is valid JSON
	return part, nil
}

func encodePart(part map[string]any) json.RawMessage {
	text, _ := json.Marshal(part) // it was decoded from JSON
	return text
}

// propertiesOf returns the properties in the metadata of a version.
func (w *work) propertiesOf(v *catalog.Version) (map[string]any, error) {
	defer w.memory.ReleaseTo(w.memory.Used())
	metadata, err := w.decodePart(v.Metadata)
	properties, _ := metadata["properties"].(map[string]any)
	return properties, err
}

// propertyOf returns a property in the metadata of a version as text, or "".
func (w *work) propertyOf(v *catalog.Version, name string) (string, error) {
	properties, err := w.propertiesOf(v)
	return textOf(properties[name]), err
}

func textOf(property any) string {
	switch p := property.(type) {
	case string:
		return p
	case json.Number:
		return p.String()
	case bool:
		return strconv.FormatBool(p)
	}
	return ""
}

// inherit returns a schema with the contract that it gets as the next version of its subject. That is v itself if nothing is added.
func (w *work) inherit(v *catalog.Version, h history) (*catalog.Version, error) {
	defer w.memory.ReleaseTo(w.memory.Used())
	metadata, rules := v.Metadata, v.RuleSet
	if last := h.last(); last != nil {
		metadata, rules = either(metadata, last.Metadata), either(rules, last.RuleSet)
	}
	metadata, err := w.merge(h.config.DefaultMetadata, metadata, h.config.OverrideMetadata)
	if err != nil {
		return nil, err
	}
	if rules, err = w.merge(h.config.DefaultRuleSet, rules, h.config.OverrideRuleSet); err != nil {
		return nil, err
	}
	part, err := w.decodePart(metadata)
	if err != nil {
		return nil, err
	}
	properties, _ := part["properties"].(map[string]any)
	if number := strconv.Itoa(h.next); properties[versionProperty] != nil && textOf(properties[versionProperty]) != number {
		properties[versionProperty] = number
		metadata = encodePart(part)
	}
	if bytes.Equal(metadata, v.Metadata) && bytes.Equal(rules, v.RuleSet) {
		return v, nil
	}
	return v.WithContract(metadata, rules), nil
}

func either(own, inherited json.RawMessage) json.RawMessage {
	if own != nil {
		return own
	}
	return inherited
}

// merge combines metadata or rule sets. Later ones replace the properties, tags and rules of the same name. A single one keeps its bytes.
func (w *work) merge(parts ...json.RawMessage) (json.RawMessage, error) {
	switch parts = slices.DeleteFunc(parts, func(p json.RawMessage) bool { return p == nil }); len(parts) {
	case 0:
		return nil, nil
	case 1:
		return parts[0], nil
	}
	merged := map[string]any{}
	for _, raw := range parts {
		part, err := w.decodePart(raw)
		if err != nil {
			return nil, err
		}
		if part == nil {
			return nil, fail(invalidSchema, "invalid metadata or ruleSet: got %.40s, want an object", raw)
		}
		for name, member := range part {
			if member != nil {
				merged[name] = mergeMember(merged[name], member)
			}
		}
	}
	return encodePart(merged), nil
}

func mergeMember(earlier, later any) any {
	switch later := later.(type) {
	case map[string]any:
		if all, ok := earlier.(map[string]any); ok {
			maps.Copy(all, later)
			return all
		}
	case []any:
		all, _ := earlier.([]any)
		replaced := map[string]bool{}
		for _, item := range later {
			replaced[itemName(item)] = true
		}
		all = slices.DeleteFunc(all, func(item any) bool { return itemName(item) != "" && replaced[itemName(item)] })
		return append(all, later...)
	}
	return later
}

// itemName returns the name of a rule, or of a sensitive property.
func itemName(item any) string {
	if rule, ok := item.(map[string]any); ok {
		item = rule["name"]
	}
	return textOf(item)
}

// gistOf returns a digest of what metadata or a rule set says, except for the number of its version. Clients differ in the order of
// members, and in whether they send empty ones.
func (w *work) gistOf(raw json.RawMessage) (gist [sha256.Size]byte, err error) {
	defer w.memory.ReleaseTo(w.memory.Used())
	part, err := w.decodePart(raw)
	if err != nil || part == nil && raw != nil {
		return sha256.Sum256(raw), err
	}
	properties, _ := part["properties"].(map[string]any)
	if delete(properties, versionProperty); !prune(part) {
		gist = sha256.Sum256(encodePart(part))
	}
	return gist, nil
}

// prune removes the members that are null, false or empty from all objects in a value, and reports whether the value is one of these.
func prune(value any) (empty bool) {
	switch v := value.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(_ string, member any) bool { return prune(member) })
		return len(v) == 0
	case []any:
		for _, item := range v {
			prune(item)
		}
		return len(v) == 0
	}
	return value == nil || value == false
}

// hasContract returns a test for versions with the contract of v, which it decodes only once. With partly, only the parts count that v has.
func (w *work) hasContract(v *catalog.Version, partly bool) func(*catalog.Version) (bool, error) {
	test := func(want json.RawMessage) func(json.RawMessage) (bool, error) {
		wanted := sync.OnceValues(func() ([sha256.Size]byte, error) { return w.gistOf(want) })
		return func(got json.RawMessage) (bool, error) {
			if partly && want == nil || bytes.Equal(got, want) {
				return true, nil
			}
			a, err := wanted()
			if err != nil {
				return false, err
			}
			b, err := w.gistOf(got)
			return err == nil && a == b, err
		}
	}
	hasMetadata, hasRules := test(v.Metadata), test(v.RuleSet)
	return func(other *catalog.Version) (bool, error) {
		if same, err := hasMetadata(other.Metadata); !same {
			return false, err
		}
		return hasRules(other.RuleSet)
	}
}

// hasRule reports whether a version has a rule of a type, such as ENCRYPT.
func (w *work) hasRule(v *catalog.Version, kind string) (bool, error) {
	defer w.memory.ReleaseTo(w.memory.Used())
	set, err := w.decodePart(v.RuleSet)
	for _, member := range set {
		rules, _ := member.([]any)
		for _, item := range rules {
			if rule, _ := item.(map[string]any); textOf(rule["type"]) == kind {
				return true, nil
			}
		}
	}
	return false, err
}

// filter returns the versions that a test selects.
func filter(all []*catalog.Version, selects func(*catalog.Version) (bool, error)) (some []*catalog.Version, err error) {
	for _, v := range all {
		ok, err := selects(v)
		if err != nil {
			return nil, err
		}
		if ok {
			some = append(some, v)
		}
	}
	return some, nil
}
