package configs

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/redact"
)

// parsed is a value that was parsed by its key's type. Apart from text, only the field for that type is set.
type parsed struct {
	text  string // trimmed
	whole int64  // Int, Short, Long
	real  float64
	yes   bool
	list  []string
}

// Parse checks a value against the key's type, range and choices. The error contains the key, the value and what is
// allowed, in Kafka's format, because some tools parse it. Space around the value and around list elements is ignored.
func (k *Key) Parse(value string) error {
	_, err := k.parse(value)
	return err
}

func (k *Key) parse(value string) (parsed, error) {
	p, problem := k.Type.read(trim(value))
	if k.explain != nil {
		if err := k.explain(p); err != nil {
			return p, k.refuse(value, err.Error())
		}
	}
	switch {
	case problem == "" && k.allowed.matches(p):
		return p, nil
	case problem == "":
		problem = k.allowed.description
	case k.allowed.description != "":
		problem += ". " + k.allowed.description
	}
	return p, k.refuse(value, problem)
}

// trim removes what Java's String.trim does: control characters and spaces.
func trim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

// read parses a trimmed text as a value of the type, or describes what is wrong with it.
func (t Type) read(text string) (p parsed, problem string) {
	p.text = text
	var err error
	switch t {
	case Boolean:
		p.yes = strings.EqualFold(text, "true")
		if !p.yes && !strings.EqualFold(text, "false") {
			problem = "Expected value to be either true or false"
		}
	case Short:
		p.whole, err = strconv.ParseInt(text, 10, 16)
	case Int:
		p.whole, err = strconv.ParseInt(text, 10, 32)
	case Long:
		p.whole, err = strconv.ParseInt(text, 10, 64)
	case Double:
		p.real, err = parseDouble(text)
	case List:
		p.list = parseList(text)
	}
	if err != nil {
		problem = "Not a number of type " + t.String()
	}
	return p, problem
}

// parseDouble parses a decimal number, which may end with f or d as in Java. It refuses infinity and NaN, which no
// config needs.
func parseDouble(text string) (float64, error) {
	number := text
	if n := len(text) - 1; n > 0 && strings.ContainsRune("fFdD", rune(text[n])) {
		number = text[:n]
	}
	if strings.Trim(number, "0123456789+-.eE") != "" {
		return 0, strconv.ErrSyntax
	}
	return strconv.ParseFloat(number, 64)
}

// parseList splits a text at commas. An empty text is an empty list.
func parseList(text string) []string {
	if text == "" {
		return []string{}
	}
	list := strings.Split(text, ",")
	for i := range list {
		list[i] = trim(list[i])
	}
	return list
}

// canonical returns a parsed value as it is displayed, without the variations that Parse accepts.
func (t Type) canonical(p parsed) string {
	switch t {
	case Boolean:
		return strconv.FormatBool(p.yes)
	case Short, Int, Long:
		return strconv.FormatInt(p.whole, 10)
	case List:
		return strings.Join(p.list, ",")
	default:
		return p.text
	}
}

// maxShown limits how much of a refused value an error message contains, in bytes.
const maxShown = 200

func (k *Key) refuse(value, problem string) error {
	value = k.Redact(value)
	switch {
	case k.Sensitive:
		value = redact.Hidden
	case len(value) > maxShown:
		value = strings.ToValidUTF8(value[:maxShown], "") + "…"
	}
	//lint:ignore ST1005 the text is Kafka's, and shown to its clients
	return fmt.Errorf("Invalid value %s for configuration %s: %s", value, k.Name, problem)
}
