package produce

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// jsonMembers is a JSON object that is read strictly: encoding/json would accept names in any case, let the last of two members win, and
// replace invalid characters. It keeps the first error.
type jsonMembers struct {
	values map[string]json.RawMessage
	err    error
}

// parseMembers reads an object that may have the known members.
func parseMembers(text []byte, known []string) *jsonMembers {
	m := &jsonMembers{values: map[string]json.RawMessage{}}
	m.err = m.parse(text, known)
	return m
}

func (m *jsonMembers) parse(text []byte, known []string) error {
	if !utf8.Valid(text) {
		return errors.New("not valid UTF-8; save the input as UTF-8")
	}
	if !json.Valid(text) {
		return fmt.Errorf("not valid JSON: %w; each record must be on one line, as `jq -c` prints it", json.Unmarshal(text, new(any)))
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if first, _ := d.Token(); first != json.Delim('{') { // here and below, valid JSON can't fail
		return fmt.Errorf("got %.40s, want a JSON object", text)
	}
	for d.More() {
		token, _ := d.Token()
		name, _ := token.(string)
		var value json.RawMessage
		_ = d.Decode(&value)
		if !slices.Contains(known, name) {
			return fmt.Errorf("unknown member %.80q: want %s", name, strings.Join(known, ", "))
		}
		if m.values[name] != nil {
			return fmt.Errorf("the member %q occurs twice", name)
		}
		m.values[name] = value
	}
	return nil
}

func (m *jsonMembers) fail(err error) { m.err = cmp.Or(m.err, err) }

func (m *jsonMembers) invalid(name, want string) {
	m.fail(fmt.Errorf("invalid %s: got %.80s, want %s", name, m.values[name], want))
}

// has reports whether a member is present and not null.
func (m *jsonMembers) has(name string) bool {
	return m.values[name] != nil && string(m.values[name]) != "null"
}

// read stores a member in to, and reports whether it is present, valid and not null.
func (m *jsonMembers) read(name string, to any, want string) bool {
	if !m.has(name) {
		return false
	}
	if json.Unmarshal(m.values[name], to) != nil {
		m.invalid(name, want)
		return false
	}
	return true
}

// text returns a string, or nil for null.
func (m *jsonMembers) text(name, want string) []byte {
	var text string
	if !m.read(name, &text, want) {
		return nil
	}
	const replacement = string(utf8.RuneError)
	raw := strings.ToLower(string(m.values[name]))
	if strings.Count(text, replacement) > strings.Count(raw, replacement)+strings.Count(raw, `\ufffd`) {
		m.invalid(name, "a string without unpaired surrogates")
	}
	return append([]byte{}, text...)
}

// base64 returns the bytes of a member, or nil for null.
func (m *jsonMembers) base64(name string) (data []byte) {
	const want = "a string in base64"
	if m.has(name) && m.values[name][0] != '"' { // encoding/json would take an array of numbers
		m.invalid(name, want)
	}
	m.read(name, &data, want)
	return data
}

// textOrBase64 returns the bytes that are in the member name or in name_base64, or nil if neither has any.
func (m *jsonMembers) textOrBase64(name, want string) []byte {
	if !m.has(name + "_base64") {
		return m.text(name, want)
	}
	if m.has(name) {
		m.fail(fmt.Errorf("both %s and %[1]s_base64 are set: remove one", name))
	}
	return m.base64(name + "_base64")
}
