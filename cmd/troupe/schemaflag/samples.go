package schemaflag

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/troupe/troupe/gateway/schema/schemaclient"
	"github.com/troupe/troupe/gateway/schema/schemajson"
)

func (p *EncodedPart) LoadForSamples(ctx context.Context, registry *schemaclient.Client, topic string, schemas, messages []string) error {
	switch {
	case len(schemas) > 1 || len(messages) > 1:
		return fmt.Errorf("topic %s has more than one --%sschema or --%[2]smessage: put TOPIC= before each", topic, p.Flag)
	case len(schemas) < len(messages):
		return fmt.Errorf("--%smessage needs --%[1]sschema for topic %s", p.Flag, topic)
	case len(schemas) == 0:
		return nil
	}
	s, err := findOrRegisterSchema(ctx, registry, schemas[0], topic+"-"+p.Name)
	if err == nil {
		p.Encoder, err = schemajson.NewEncoder(ctx, registry, s, strings.Join(messages, ""))
	}
	if err != nil {
		return fmt.Errorf("--%sschema %s: %w", p.Flag, schemas[0], err)
	}
	return nil
}

// findOrRegisterSchema is Find for a name that may also be a file, which it registers under the subject.
func findOrRegisterSchema(ctx context.Context, registry *schemaclient.Client, name, subject string) (*schemaclient.Stored, error) {
	if _, err := os.Stat(name); err != nil {
		s, err := Find(ctx, registry, name, subject)
		if err != nil {
			return nil, fmt.Errorf("it is no file, and --reset has not registered it: %w", err)
		}
		return s, nil
	}
	given, err := new(File).Read(strings.NewReader(""), []string{subject, name})
	if err != nil {
		return nil, err
	}
	done, err := registry.Register(ctx, subject, given, false)
	if err != nil {
		return nil, err
	}
	return Find(ctx, registry, fmt.Sprint(done.ID), subject)
}
