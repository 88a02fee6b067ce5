package auth

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// JAASModule is a login module in the format of Java's JAAS files, which Kafka uses for logins:
//
//	org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="…" user_ann="…";
type JAASModule struct {
	Class   string
	Options map[string]string
}

// ParseJAAS parses the value of sasl.jaas.config, which has one login module. It reads what Kafka reads, and also values such as
// 1234 or a/b without quotes. Its errors contain nothing of the text, since that has passwords.
func ParseJAAS(text string) (JAASModule, error) {
	module := JAASModule{Options: map[string]string{}}
	tokens, err := splitJAAS(text)
	if err != nil {
		return module, err
	}
	isText := func(t jaasToken) bool { return !t.equals }
	if len(tokens) < 2 || !isText(tokens[0]) || !isText(tokens[1]) || len(tokens) > 2 && tokens[2].equals {
		return module, errors.New(`want CLASS required NAME="VALUE" …;`)
	}
	module.Class = tokens[0].text
	for rest := tokens[2:]; len(rest) > 0; rest = rest[3:] {
		if len(rest) < 3 || rest[0].text == "" || isText(rest[1]) {
			return module, errors.New("each option after the flag must be NAME=VALUE, with quotes around a value that has spaces")
		}
		module.Options[rest[0].text] = rest[2].text
	}
	return module, nil
}

// jaasToken is a word, a text in quotes, or the sign between a name and a value. A value always follows that sign.
type jaasToken struct {
	text   string
	equals bool
}

var (
	jaasSpace  = regexp.MustCompile(`^(?:[\x00- ]+|//.*|(?s:/\*.*?(?:\*/|$)))*`)
	jaasQuoted = regexp.MustCompile(`^(?s:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')`)
	jaasName   = regexp.MustCompile(`^[^\x00- ;="'][^\x00- ;="'/]*(?:/[^\x00- ;="'/*]+)*`)
	jaasValue  = regexp.MustCompile(`^[^\x00- ;]*`)
	jaasEscape = regexp.MustCompile(`\\(?:[0-3][0-7]{2}|[0-7]{1,2}|(?s:.))`)
)

// splitJAAS returns the tokens up to the semicolon at the end of a text, without spaces, comments and quotes.
func splitJAAS(text string) (tokens []jaasToken, err error) {
	for isValue := false; ; {
		if !isValue || !strings.HasPrefix(text, "//") { // directly after the sign, that is a value
			text = text[len(jaasSpace.FindString(text)):]
		}
		var token jaasToken
		n := 1
		switch {
		case text == "":
			return nil, errors.New("the text must end with a semicolon")
		case text[0] == '"' || text[0] == '\'':
			if n = len(jaasQuoted.FindString(text)); n == 0 {
				return nil, errors.New("a quote is not closed")
			}
			token.text = jaasEscape.ReplaceAllStringFunc(text[1:n-1], unescapeJAAS)
		case isValue:
			token.text = jaasValue.FindString(text)
			n = len(token.text)
		case text[0] == ';':
			return tokens, jaasEnd(text[1:])
		case text[0] == '=':
			token.equals = true
		default:
			token.text = jaasName.FindString(text)
			n = len(token.text)
		}
		tokens, text, isValue = append(tokens, token), text[n:], token.equals
	}
}

// unescapeJAAS returns the character that a backslash and what follows it stand for in Java's StreamTokenizer.
func unescapeJAAS(escape string) string {
	if code, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
		return string(rune(code))
	}
	if i := strings.Index("abfnrtv", escape[1:]); i >= 0 {
		return "\a\b\f\n\r\t\v"[i : i+1]
	}
	return escape[1:]
}

func jaasEnd(rest string) error {
	if jaasSpace.FindString(rest) != rest {
		return errors.New("there is text after the semicolon; one login module is allowed")
	}
	return nil
}
