package jsonschema

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
)

const (
	// maxDigits is the limit of a number's text and of its exponent, since the validator writes numbers in full.
	maxDigits = 400
	// maxValueDepth is how deep a value may nest.
	maxValueDepth = 500
)

// readValue decodes valid JSON as the validator wants it, and rejects what that can't handle. A json.Decoder would scan the text twice.
func readValue(c *schema.Cursor, depth int) (any, error) {
	if depth > maxValueDepth {
		return nil, fmt.Errorf("the value nests more than %d levels", maxValueDepth)
	}
	switch c.Peek() {
	case '{':
		members := map[string]any{}
		_, err := c.Read(func(name string) (err error) {
			members[name], err = readValue(c, depth+1)
			return err
		})
		return members, err
	case '[':
		items := []any{}
		_, err := c.Read(func(string) error {
			item, err := readValue(c, depth+1)
			items = append(items, item)
			return err
		})
		return items, err
	case '"':
		return c.Name(), nil
	}
	text, _ := c.Read(nil) // it has no parts that could fail
	switch text[0] {
	case 'n':
		return nil, nil
	case 't', 'f':
		return text[0] == 't', nil
	}
	number := string(text)
	return json.Number(number), checkNumber(number)
}

func checkNumber(text string) error {
	_, exponent, _ := strings.Cut(strings.ToLower(text), "e")
	exponent = strings.TrimLeft(exponent, "+-0")
	if len(text) > maxDigits || len(exponent) > 3 || len(exponent) == 3 && exponent > "400" {
		return fmt.Errorf("the number %.40s has more than %d digits", text, maxDigits)
	}
	return nil
}
