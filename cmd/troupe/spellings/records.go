package spellings

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/consume"
)

var produceSpellings = []spelling{
	asArgument("-t --topic"),
	translated("-H", translateHeader),
	translated("-K", func(text string) ([]string, error) {
		separator, err := unescape(text)
		return []string{"key-separator=" + separator}, err
	}),
	switchFor("null=", "-Z --tombstone"),
	sameAs("compression", "--compression-codec"),
	sameAs("acks", "--request-required-acks"),
	sameAs("max-batch-bytes", "--max-message-bytes"),
	sameAs("timeout", "--delivery-timeout"),
	sameAs("client-config", "--producer.config"),
	sameAs("schema", "--schema-id"),
	sameAs("key-schema", "--schema-key-id"),
	sameAs("message", "--schema-type"),
	sameAs("key-message", "--schema-key-type"),
	implied("-l --allow-auto-topic-creation"),
	advised("-P", "leave it out; unlike in kcat, each line of a file is a record, unless --whole is given"),
	advised("-f --format --property --reader-property", "each line is a record; split it into key and value with --key-separator"),
	advised("-D", "each line is a record; --whole stores each file as one record"),
	advised("-o --output-format", "--json prints the offsets of the records"),
	advised("-c -n --num", "every line is produced; limit the input with `head -n N`"),
	advised("--producer-property", "use --acks, --compression and --max-batch-bytes, and --client-config FILE for the connection"),
}

var consumeSpellings = []spelling{
	asArgument("-t --topic"),
	translated("-o --offset", translateOffset),
	switchFor("from=start", "--from-beginning"),
	sameAs("count", "-c --num --max-messages"),
	sameAs("partition", "--partitions"),
	sameAs("group", "-G"),
	sameAs("last", "--tail"),
	switchFor("until-end=true", "-e --exit"),
	switchFor("json=true", "-J"),
	switchFor("null=NULL", "-Z"),
	translated("-f", translateFormat),
	translated("-K", func(separator string) ([]string, error) {
		return []string{"format=%k" + strings.ReplaceAll(separator, "%", "%%") + `%v\n`}, nil
	}),
	translated("--isolation-level", func(level string) ([]string, error) {
		if level != "read_committed" && level != "read_uncommitted" {
			return nil, fmt.Errorf("got %q, want read_committed or read_uncommitted", level)
		}
		return []string{"read-committed=" + strconv.FormatBool(level == "read_committed")}, nil
	}),
	sameAs("client-config", "--consumer.config"),
	implied("-C -q -u"),
	switchFor("skip-undecodable=true", "--skip-message-on-error"),
	advised("-s", "--decode decodes keys and values with the schema registry"),
	advised("--property --formatter-property --formatter -D -O --meta-only",
		`choose what to print with --format, as in --format '%k\t%v\n'`),
	advised("--pretty-print", "--json prints one line for each record; indent it with `jq .`"),
	advised("--timeout-ms", "--until-end exits at the end of the log"),
	advised("-r --regex --include --whitelist", "consume reads one topic; `troupe topic list` shows their names"),
	advised("--consumer-property", "use --group, --from and --read-committed, and --client-config FILE for the connection"),
}

// translateHeader takes kcat's KEY=VALUE and rpk's KEY:VALUE.
func translateHeader(text string) ([]string, error) {
	colon, equals := strings.Index(text, ":"), strings.Index(text, "=")
	switch {
	case colon >= 0 && equals < 0:
		text = strings.Replace(text, ":", "=", 1)
	case colon >= 0 && colon < equals:
		return nil, errors.New("the key would end at : in rpk and at = in kcat; use --header KEY=VALUE")
	}
	return []string{"header=" + text}, nil
}

// unescape replaces the backslash escapes of --format in a text.
func unescape(text string) (string, error) {
	before, _, found := strings.Cut(text, `\`)
	if !found {
		return text, nil
	}
	literal, n, err := consume.Escape(text[len(before):])
	if err != nil {
		return "", err
	}
	rest, err := unescape(text[len(before)+n:])
	return before + literal + rest, err
}

// translateFormat takes the -f of rpk and of kcat. Only kcat has %s.
func translateFormat(template string) ([]string, error) {
	if template == "json" {
		return []string{"json=true"}, nil
	}
	if verbs := strings.ReplaceAll(template, "%%", ""); strings.Contains(verbs, "%T") && !strings.Contains(verbs, "%s") {
		return nil, errors.New("%T is the timestamp in kcat and the length of the topic in rpk; with --format it is the timestamp")
	}
	return []string{"format=" + template}, consume.CheckForeignFormat(template)
}

var (
	namedOffsets = map[string]string{
		"start": "start", "beginning": "start", "oldest": "start", "earliest": "start", "stored": "start",
		"end": "end", "newest": "end", "latest": "end", "-0": "end",
	}
	plainOffset = lazyregexp.New(`^-?\d+$`)
	// unixTime matches kcat's milliseconds, and rpk's milliseconds and seconds.
	unixTime = lazyregexp.New(`^(?:s@(\d+)|@(\d{13})|@(\d{10}))$`)
)

// translateOffset takes the -o of rpk and of kcat, and the --offset of Kafka's console consumer.
func translateOffset(text string) ([]string, error) {
	start, untilEnd := strings.CutSuffix(text, ":end")
	if !untilEnd {
		start = strings.TrimSuffix(start, ":")
	}
	if untilEnd && (start == "" || start == "@") {
		start = "start"
	}
	from := translateStart(start)
	if from == "" {
		return nil, fmt.Errorf("got %q, want start, end, OFFSET, -N, @TIME, @-DURATION or s@MILLISECONDS, with or without :end; "+
			"for other ranges use --from with --count", text)
	}
	if untilEnd {
		return []string{"from=" + from, "until-end=true"}, nil
	}
	return []string{"from=" + from}, nil
}

// translateStart returns the value of --from, or "" if there is none with the same meaning.
func translateStart(text string) string {
	if from, ok := namedOffsets[text]; ok {
		return from
	}
	if plainOffset.MatchString(text) {
		return text
	}
	if m := unixTime.FindStringSubmatch(text); m != nil {
		millis, err := strconv.ParseInt(m[1]+m[2]+m[3], 10, 64)
		if err != nil {
			return ""
		}
		if m[3] != "" {
			millis *= 1000
		}
		return cli.RFC3339(time.UnixMilli(millis))
	}
	when, isTime := strings.CutPrefix(text, "@")
	if day, err := time.Parse(time.DateOnly, when); isTime && err == nil {
		return cli.RFC3339(day)
	}
	_, notTime := time.Parse(time.RFC3339Nano, when)
	ago, notDuration := time.ParseDuration(when)
	if isTime && (notTime == nil || notDuration == nil && ago < 0) { // in rpk, a positive duration lies in the future
		return when
	}
	return ""
}
