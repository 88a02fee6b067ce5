package sim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/cmd/troupe/schemaflag"
	sdk "github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/test/sim"
)

// appInput holds the flags of sim app that describe its records.
type appInput struct {
	topics, samples                            repeatedString
	schemas, messages, keySchemas, keyMessages repeatedString
	keySeparator                               string
}

// repeatedString is a string flag that keeps each different value.
type repeatedString []string

func (r *repeatedString) Type() string   { return "stringArray" }
func (r *repeatedString) String() string { return strings.Join(*r, ", ") }

func (r *repeatedString) Set(value string) error {
	if !slices.Contains(*r, value) {
		*r = append(*r, value)
	}
	return nil
}

func (in *appInput) inputFlags(f *pflag.FlagSet) {
	f.Var(&in.topics, "topic", "a `TOPIC` that the application reads; repeat for more")
	f.Var(&in.samples, "samples", "`[TOPIC=]FILE` with a record per line, in which {{id}}, {{n}} and {{key}} are replaced, and "+
		"{{no-result}} marks one that is filtered; repeat for more (default: JSON)")
	f.StringVar(&in.keySeparator, "key-separator", "", "the text between key and value in a sample (default: keys are generated)")
	f.Var(&in.schemas, "schema", "encode each value from JSON with the schema in `[TOPIC=]FILE`, or what --reset has registered, as "+
		"for produce; repeat for more")
	f.Var(&in.keySchemas, "key-schema", "encode each key from JSON with the schema in `[TOPIC=]FILE`")
	f.Var(&in.messages, "message", "the `[TOPIC=]NAME` of the Protobuf message in --schema (default: the file's first)")
	f.Var(&in.keyMessages, "key-message", "the `[TOPIC=]NAME` of the Protobuf message in --key-schema (default: the file's first)")
}

// valuesFor returns the values of a flag that name a topic, or else those that name none.
func (in *appInput) valuesFor(topic string, flag repeatedString) (own []string) {
	var common []string
	for _, text := range flag {
		if name, value, ok := strings.Cut(text, "="); !ok || !slices.Contains(in.topics, name) {
			common = append(common, text)
		} else if name == topic {
			own = append(own, value)
		}
	}
	if own == nil {
		return common
	}
	return own
}

// applyInput sets the topics, the samples and the encoder. It needs at least one topic.
func (in *appInput) applyInput(c *sim.Command) error {
	switch {
	case in.keySeparator != "" && len(in.samples) == 0:
		return errors.New("--key-separator needs --samples")
	case in.keySeparator == "" && len(in.keySchemas) > 0:
		return errors.New("--key-schema needs keys: give --key-separator")
	}
	c.Topic, c.MoreTopics = in.topics[0], in.topics[1:]
	if len(slices.Concat(in.schemas, in.messages, in.keySchemas, in.keyMessages)) > 0 {
		c.NewEncoder = in.newEncoder
	}
	for _, topic := range in.topics {
		for _, file := range in.valuesFor(topic, in.samples) {
			samples, err := in.readSamples(topic, file, c.Output != "" || c.Stored != "")
			if err != nil {
				return fmt.Errorf("%s: %w", file, err)
			}
			c.Samples = append(c.Samples, samples...)
		}
	}
	return nil
}

func (in *appInput) readSamples(topic, file string, needIDs bool) (samples []sdk.Message, err error) {
	text, err := input.ReadTextFile(file)
	if err != nil {
		return nil, fmt.Errorf("reading --samples: %w", err)
	}
	if err := checkSampleLines(text); err != nil {
		return nil, err
	}
	for n, line := range input.NumberedLines(text) {
		key, value, hasKey := strings.Cut(line, in.keySeparator)
		switch {
		case strings.TrimSpace(line) == "":
		case needIDs && !strings.Contains(line, "{{id}}") && !strings.Contains(line, "{{no-result}}"):
			return nil, fmt.Errorf("line %d of --samples has no {{id}}: put it in a field that the application copies to its result, "+
				"or mark the line with {{no-result}}", n)
		case in.keySeparator == "":
			samples = append(samples, sdk.Message{Topic: topic, Value: []byte(line)})
		case hasKey:
			samples = append(samples, sdk.Message{Topic: topic, Key: []byte(key), Value: []byte(value)})
		default:
			return nil, fmt.Errorf("line %d of --samples lacks the --key-separator %q", n, in.keySeparator)
		}
	}
	if len(samples) == 0 {
		return nil, errors.New("--samples is empty: want a record per line")
	}
	return samples, nil
}

// checkSampleLines rejects a file that begins with indented JSON, whose lines are no records.
func checkSampleLines(text string) error {
	var first json.RawMessage
	filled := strings.NewReplacer("{{n}}", "1", "{{no-result}}", "").Replace(text)
	switch err := json.NewDecoder(strings.NewReader(filled)).Decode(&first); {
	case err != nil || !slices.Contains(first, '\n'):
		return nil
	case first[0] == '[':
		return errors.New("--samples is one JSON array over several lines: want a record per line, as `jq -c '.[]'` prints them")
	}
	return errors.New("--samples has a JSON object over several lines: want a record per line, as `jq -c .` prints them")
}

// newEncoder implements sim.Command.NewEncoder.
func (in *appInput) newEncoder(ctx context.Context, url string) (func(*sdk.Message) error, error) {
	registry, err := schemaclient.New(schemaclient.Config{URLs: url})
	if err != nil {
		return nil, err
	}
	defer registry.Close()
	byTopic := map[string]*schemaflag.Encoding{}
	for _, topic := range in.topics {
		e := &schemaflag.Encoding{Key: schemaflag.EncodedPart{Name: "key", Flag: "key-"}, Value: schemaflag.EncodedPart{Name: "value"}}
		byTopic[topic] = e
		err := errors.Join(
			e.Key.LoadForSamples(ctx, registry, topic, in.valuesFor(topic, in.keySchemas), in.valuesFor(topic, in.keyMessages)),
			e.Value.LoadForSamples(ctx, registry, topic, in.valuesFor(topic, in.schemas), in.valuesFor(topic, in.messages)))
		if err != nil {
			return nil, err
		}
	}
	return func(m *sdk.Message) error { return byTopic[m.Topic].Encode(m) }, nil
}
