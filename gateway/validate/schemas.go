package validate

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/schema/schemaid"
	"github.com/troupe/troupe/gateway/validate/rules"
	"github.com/troupe/troupe/wal/record"
)

// Schemas is the schema registry.
type Schemas interface {
	// Allows reports whether a schema is registered as its use needs it, as far as this node knows. It never blocks.
	Allows(msg.SchemaUse) bool
	// Refresh brings what the node knows up to date, which can take seconds.
	Refresh() error
}

// NeedsSchemas reports whether a topic accepts only records with schemas that are registered for it.
func NeedsSchemas(config *msg.TopicConfig) bool {
	return config.KeySchema != msg.AnySchema || config.ValueSchema != msg.AnySchema
}

// CheckSchemas refuses a batch with keys or values whose schemas are not registered for the topic, as far as this node knows. It never
// blocks. unsure means that AwaitSchemas may decide otherwise.
func CheckSchemas(b record.Batch, topic string, config *msg.TopicConfig, known Schemas) (bad *Refusal, unsure bool) {
	return new(Request).checkSchemas(b, topic, config, known)
}

func (q *Request) checkSchemas(b record.Batch, topic string, config *msg.TopicConfig, known Schemas) (bad *Refusal, unsure bool) {
	if !NeedsSchemas(config) || known == nil {
		return nil, false
	}
	if bad := q.checkDecompressed(); bad != nil {
		return bad, false
	}
	check := schemaCheck{known: known, topic: cmp.Or(config.Delay.Target, topic)}
	index := int32(-1)
	for r, err := range b.RecordsWithin(q.reserveScratch) {
		if err != nil {
			return RefuseError(err), false
		}
		index++
		problem := check.record(&r, config)
		if problem == "" {
			continue
		}
		if bad == nil {
			bad = Refuse(kerr.InvalidRecord, problem)
		}
		if bad.Records = append(bad.Records, RefusedRecord{index, problem}); len(bad.Records) == q.mayName() {
			break
		}
	}
	return bad, check.unsure
}

// CheckSchema is CheckSchemas for one record.
func CheckSchema(r *record.Record, topic string, config *msg.TopicConfig, known Schemas) *Refusal {
	if !NeedsSchemas(config) || known == nil {
		return nil
	}
	check := schemaCheck{known: known, topic: cmp.Or(config.Delay.Target, topic)}
	if problem := check.record(r, config); problem != "" {
		return Refuse(kerr.InvalidRecord, problem)
	}
	return nil
}

// AwaitSchemas is CheckSchemas with the latest state of the schema registry, for a batch that may be compressed. It can block for seconds.
func (q *Request) AwaitSchemas(b record.Batch, topic string, config *msg.TopicConfig, known Schemas) (bad *Refusal) {
	defer func() { q.finishBatch(bad) }()
	bad, unsure := q.checkSchemas(b, topic, config, known)
	if !unsure {
		return bad
	}
	q.finishBatch(nil) // others need the memory while this request waits
	if err := known.Refresh(); err != nil {
		return Refuse(kerr.NotEnoughReplicas, fmt.Sprintf("the schema registry can't be read to check the records' schemas: %v", err))
	}
	bad, _ = q.checkSchemas(b, topic, config, known)
	return bad
}

// schemaCheck remembers the last schema that was allowed for the keys and for the values, which is that of most records.
type schemaCheck struct {
	known Schemas
	topic string
	last  [2]msg.SchemaUse
	// unsure means that a schema was not found.
	unsure bool
}

// record returns what is wrong with a record, or "".
func (c *schemaCheck) record(r *record.Record, config *msg.TopicConfig) string {
	if problem := c.problem(schemaid.Key(r), true, config.KeySchema); problem != "" {
		return problem
	}
	return c.problem(schemaid.Value(r), false, config.ValueSchema)
}

func (c *schemaCheck) problem(p schemaid.Part, key bool, rule msg.SchemaRule) string {
	if rule == msg.AnySchema || p.Data == nil {
		return ""
	}
	part, last := "value", &c.last[0]
	if key {
		part, last = "key", &c.last[1]
	}
	id, bad := rules.SchemaOf(p, part)
	if bad != nil {
		return bad.Message
	}
	use := msg.SchemaUse{Topic: c.topic, Key: key, Rule: rule, ID: id.Number, GUID: id.GUID}
	if *last == use {
		return ""
	}
	if !c.known.Allows(use) {
		c.unsure = true
		return fmt.Sprintf("schema %v is not registered for the %ss of the topic, which has confluent.%[2]s.schema.validation: register "+
			"it first", id, part)
	}
	*last = use
	return ""
}
