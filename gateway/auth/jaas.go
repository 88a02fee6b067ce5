package auth

import (
	"errors"
	"strconv"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// JAASModule is a login module in the format of Java's JAAS files, which Kafka uses for logins:
//
//	org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="…" user_ann="…";
type JAASModule struct {
	Class   string
	Options map[string]string
}

// ParseJAAS parses the value of sasl.jaas.config, which has one login module. It reads what Kafka reads, and also a module without
// its flag, and values such as 1234 or a/b that are not, or only partly, in quotes. Its errors contain nothing of the text, since that has
// passwords.
func ParseJAAS(text string) (JAASModule, error) {
	module := JAASModule{Options: map[string]string{}}
	tokens, err := splitJAAS(text)
	if err != nil {
		return module, err
	}
	isText := func(t jaasToken) bool { return !t.equals }
	if len(tokens) < 2 || !isText(tokens[0]) || !isText(tokens[1]) {
		return module, errors.New(`want CLASS required NAME="VALUE" …;`)
	}
	module.Class = tokens[0].text
	rest := tokens[2:]
	if len(rest) > 0 && rest[0].equals { // there is no flag
		rest = tokens[1:]
	}
	for ; len(rest) > 0; rest = rest[3:] {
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
	jaasSpace  = lazyregexp.New(`^(?:[\x00- ]+|//.*|(?s:/\*.*?(?:\*/|$)))*`)
	jaasQuoted = lazyregexp.New(`^(?s:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*')`)
	jaasName   = lazyregexp.New(`^(?:[^\x00- ;="'/]|/[^\x00- ;="'/*])+`)
	jaasValue  = lazyregexp.New(`^[^\x00- ;"']+`)
	jaasEscape = lazyregexp.New(`\\(?:[0-3][0-7]{2}|[0-7]{1,2}|(?s:.))`)
	// jaasAfterQuote matches what ends a word at its closing quote: a comment, a comma, or the next option.
	jaasAfterQuote = lazyregexp.New(`^(?:/[/*]|,|[^\x00- ;="']+[\x00- ]*=)`)
	// jaasNoValue matches the space and the next option after NAME= without a value.
	jaasNoValue = lazyregexp.New(`^[\x00- ]+[^\x00- ;="']+=`)
	// jaasComment matches a comment before a value. Others directly after the sign are the value itself.
	jaasComment = lazyregexp.New(`^(?s:/\*.*?\*/)[^;]`)
)

// splitJAAS returns the tokens up to the semicolon at the end of a text, without spaces, comments and quotes.
func splitJAAS(text string) (tokens []jaasToken, err error) {
	for {
		rest := skipJAASSpace(text)
		spaced := len(rest) < len(text)
		var word string
		switch {
		case rest == "":
			return nil, errors.New("the text must end with a semicolon")
		case rest[0] == ';':
			return tokens, jaasEnd(rest[1:])
		case rest[0] == '=':
			tokens, text = append(tokens, jaasToken{equals: true}), rest[1:]
			if !spaced && jaasNoValue.MatchString(text) {
				break
			}
			if !strings.HasPrefix(text, "/") || jaasComment.MatchString(text) {
				text = skipJAASSpace(text)
			}
			word, text, err = cutJAASWord(text, jaasValue)
		default:
			if word, text, err = cutJAASWord(rest, jaasName); text == rest { // a slash on its own
				word, text = rest[:1], rest[1:]
			}
		}
		if err != nil {
			return nil, err
		}
		tokens = append(tokens, jaasToken{text: word})
	}
}

func skipJAASSpace(text string) string { return text[len(jaasSpace.FindString(text)):] }

// cutJAASWord returns the name or value at the start of a text. It consists of parts in quotes, and of parts that match bare.
func cutJAASWord(text string, bare lazyregexp.Regexp) (word, rest string, err error) {
	var parts strings.Builder
	for {
		part := bare.FindString(text)
		parts.WriteString(part)
		if text = text[len(part):]; text == "" || text[0] != '"' && text[0] != '\'' {
			return parts.String(), text, nil
		}
		n := len(jaasQuoted.FindString(text))
		if n == 0 {
			return "", "", errors.New("a quote is not closed")
		}
		parts.WriteString(jaasEscape.ReplaceAllStringFunc(text[1:n-1], unescapeJAAS))
		if text = text[n:]; jaasAfterQuote.MatchString(text) {
			return parts.String(), text, nil
		}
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
	if strings.TrimSpace(skipJAASSpace(rest)) != "" {
		return errors.New("there is text after the semicolon; one login module is allowed")
	}
	return nil
}
