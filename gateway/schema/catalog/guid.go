package catalog

import (
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"slices"

	"github.com/tidwall/gjson"

	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// GUIDOf computes the GUID of a version as Confluent's registry does, since records that were written there have it. It is the MD5 of
// the stored text, the references, the metadata and the rules, without separators. Records depend on it, so it must never change.
func GUIDOf(v *Version) schemaid.GUID {
	if sum, err := base64.StdEncoding.DecodeString(v.MD5); err == nil && len(sum) == md5.Size {
		return schemaid.GUID(sum)
	}
	h := hashed(v.Schema)
	for _, r := range v.References {
		h.add(r.Name, r.Subject)
		h = binary.BigEndian.AppendUint32(h, uint32(r.Version))
	}
	if v.Metadata != nil {
		metadata := gjson.ParseBytes(v.Metadata)
		h = append(h, 1)
		h.addMap(metadata.Get("tags"))
		h.addMap(metadata.Get("properties"))
		h.addSet(metadata.Get("sensitive"))
	}
	if v.RuleSet != nil {
		rules := gjson.ParseBytes(v.RuleSet)
		h = append(h, 1)
		for _, list := range []string{"migrationRules", "domainRules", "encodingRules"} {
			for rule := range itemsOf(rules.Get(list)) {
				h.addRule(rule)
			}
		}
		h.add(rules.Get("enableAt").Str)
	}
	return md5.Sum(h)
}

// hashed is the bytes that a GUID is the hash of.
type hashed []byte

func (h *hashed) add(texts ...string) {
	for _, text := range texts {
		*h = append(*h, text...)
	}
}

func (h *hashed) addRule(rule gjson.Result) {
	text := func(name string) string { return textOf(rule.Get(name)) }
	h.add(text("name"), text("doc"), cmp.Or(text("kind"), "TRANSFORM"), cmp.Or(text("mode"), "WRITEREAD"), text("type"))
	h.addSet(rule.Get("tags"))
	h.addMap(rule.Get("params"))
	h.add(text("expr"), text("onSuccess"), text("onFailure"))
	if rule.Get("disabled").Bool() {
		*h = append(*h, 1)
	}
}

// addSet adds the distinct items of a list, sorted.
func (h *hashed) addSet(list gjson.Result) {
	var all []string
	for item := range itemsOf(list) {
		all = append(all, textOf(item))
	}
	slices.Sort(all)
	h.add(slices.Compact(all)...)
}

// addMap adds the members of an object, sorted by name. Their values are texts or sets.
func (h *hashed) addMap(object gjson.Result) {
	if !object.IsObject() {
		return
	}
	var all [][2]string
	for name, value := range object.ForEach {
		all = append(all, [2]string{name.Str, value.Raw})
	}
	slices.SortFunc(all, func(a, b [2]string) int { return slices.Compare(a[:], b[:]) })
	for _, member := range all {
		h.add(member[0])
		if value := gjson.Parse(member[1]); value.IsArray() {
			h.addSet(value)
		} else {
			h.add(textOf(value))
		}
	}
}

func itemsOf(list gjson.Result) func(func(gjson.Result) bool) {
	return func(yield func(gjson.Result) bool) {
		if list.IsArray() {
			list.ForEach(func(_, item gjson.Result) bool { return yield(item) })
		}
	}
}

// textOf returns a string's value, "" for null, and anything else as it is written.
func textOf(v gjson.Result) string {
	if v.Type == gjson.String || v.Type == gjson.Null {
		return v.Str
	}
	return v.Raw
}

// ByGUID returns the versions with a GUID in all contexts: those of the default context first, and the oldest ids first. Confluent's hash
// leaves out the type and the context, so they can be different schemas.
func (c *Catalog) ByGUID(guid schemaid.GUID) []*Version {
	all := c.byGUID.list(guid)
	slices.SortFunc(all, func(a, b *Version) int {
		return cmp.Or(cmp.Compare(ContextOf(a.Subject), ContextOf(b.Subject)), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Subject, b.Subject),
			cmp.Compare(a.Version, b.Version))
	})
	return all
}

// Named returns the versions of the default context with the schema that a record names.
func (c *Catalog) Named(id schemaid.ID) []*Version { return c.namedIn(DefaultContext, id) }

func (c *Catalog) namedIn(context string, id schemaid.ID) []*Version {
	if id.GUID == (schemaid.GUID{}) {
		return c.ByID(context, id.Number)
	}
	return slices.DeleteFunc(c.ByGUID(id.GUID), func(v *Version) bool { return ContextOf(v.Subject) != context })
}

// NamedFor is Named for a record whose topic has this subject. If only other contexts have the schema under the subject, it returns
// their versions. A subject that names its context gets the versions of that context, under any subject.
func (c *Catalog) NamedFor(subject string, id schemaid.ID) []*Version {
	if context := ContextOf(subject); context != DefaultContext {
		return c.namedIn(context, id)
	}
	own := c.Named(id)
	if len(c.inContexts) == 0 || slices.ContainsFunc(own, func(v *Version) bool { return v.Subject == subject }) {
		return own
	}
	others := c.inContexts.list(subjectID{subject, id.Number})
	if id.GUID != (schemaid.GUID{}) {
		others = slices.DeleteFunc(c.ByGUID(id.GUID), func(v *Version) bool { return WithoutContext(v.Subject) != subject })
	}
	if len(others) == 0 {
		return own
	}
	slices.SortFunc(others, func(a, b *Version) int {
		return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
	})
	return others
}
