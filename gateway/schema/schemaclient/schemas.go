package schemaclient

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaid"
)

// Schema is a schema as it is sent to a registry.
type Schema struct {
	Text       string             `json:"schema"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
}

// Stored is a schema in a response. A lookup by id leaves Version 0, and Subject at what was given for the context.
type Stored struct {
	Schema
	Subject string `json:"subject"`
	Version int    `json:"version"`
	ID      int    `json:"id"`
	RuleSet struct {
		Domain   []rule `json:"domainRules"`
		Encoding []rule `json:"encodingRules"`
	} `json:"ruleSet"`
}

type rule struct {
	Name, Type string
	Disabled   bool
}

// CheckWritable returns an error if the schema has a rule that encrypts or otherwise encodes values, since no rule is executed here.
func (s *Stored) CheckWritable() error {
	for _, r := range s.RuleSet.Domain {
		if r.encrypts() {
			return r.unsupported()
		}
	}
	return s.CheckReadable()
}

// CheckReadable returns an error if the schema has a rule that changes the whole payload.
func (s *Stored) CheckReadable() error {
	for _, r := range s.RuleSet.Encoding {
		if !r.Disabled {
			return r.unsupported()
		}
	}
	return nil
}

// EncryptionError is the error of CheckPlainText for a rule, as opposed to a failed request.
type EncryptionError struct{ error }

// CheckPlainText returns an error if s, the latest version of a subject, has an encryption rule. A client without rules must not write
// to that subject then, whichever version it writes with.
func (s *Stored) CheckPlainText(subject string) error {
	for _, r := range slices.Concat(s.RuleSet.Domain, s.RuleSet.Encoding) {
		if r.encrypts() {
			return EncryptionError{fmt.Errorf("version %d of subject %s, its latest, has the %s rule %q, and the record would be stored "+
				"as plain text: use a serializer that executes the rule", s.Version, subject, r.Type, r.Name)}
		}
	}
	return nil
}

func (r rule) encrypts() bool {
	return !r.Disabled && strings.HasPrefix(strings.ToUpper(r.Type), "ENCRYPT")
}

func (r rule) unsupported() error {
	return fmt.Errorf("the schema has the %s rule %q, and rules are not supported: use a serializer that executes it", r.Type, r.Name)
}

// Format is the form in which a schema is requested.
type Format string

const (
	// AsText is the schema as it was stored.
	AsText Format = ""
	// Serialized is a compiled Protobuf file in base64.
	Serialized Format = "serialized"
)

// Latest stands for the newest version of a subject.
const Latest = -1

// ContextOf returns the prefix of a subject that names its context, such as ":.staging:", or "".
func ContextOf(subject string) string {
	if rest, ok := strings.CutPrefix(subject, ":."); ok && strings.Contains(rest, ":") {
		return subject[:strings.Index(rest, ":")+len(":.:")]
	}
	return ""
}

// Escape returns a subject as a segment of a path.
func Escape(subject string) string {
	if strings.Trim(subject, ".") == "" { // servers resolve . and ..
		return strings.Repeat("%2E", len(subject))
	}
	return url.PathEscape(subject)
}

// VersionPath returns the path of a subject's version.
func VersionPath(subject string, version int) string {
	if version == Latest {
		return "/subjects/" + Escape(subject) + "/versions/latest"
	}
	return "/subjects/" + Escape(subject) + "/versions/" + strconv.Itoa(version)
}

// Query returns the query of a URL for pairs of names and values. It leaves out those that are empty or false.
func Query(pairs ...any) string {
	all := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if value := fmt.Sprint(pairs[i+1]); value != "" && pairs[i+1] != false {
			all.Set(fmt.Sprint(pairs[i]), value)
		}
	}
	if len(all) == 0 {
		return ""
	}
	return "?" + all.Encode()
}

// ByID returns the schema of an id, in the context of a subject, which may be empty.
func (c *Client) ByID(ctx context.Context, id schemaid.ID, subject string, f Format) (*Stored, error) {
	if uint32(id.Number) > math.MaxInt32 { // Confluent's registry would respond as to an unknown route
		return nil, &Error{http.StatusNotFound, SchemaNotFound, fmt.Sprintf("no schema has the id %d", uint32(id.Number))}
	}
	path := "/schemas/ids/" + id.String() + Query("subject", subject, "format", f)
	if id.GUID != (schemaid.GUID{}) {
		path = "/schemas/guids/" + id.String() + Query("format", f)
	}
	s, err := c.stored(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, fmt.Errorf("getting schema %s: %w", id, err)
	}
	s.ID, s.Subject, s.Version = cmp.Or(id.Number, s.ID), subject, 0
	return s, nil
}

// Version returns a version of a subject. If deleted is set, it may be a soft-deleted one.
func (c *Client) Version(ctx context.Context, subject string, version int, deleted bool, f Format) (*Stored, error) {
	s, err := c.stored(ctx, http.MethodGet, VersionPath(subject, version)+Query("deleted", deleted, "format", f), nil)
	if err != nil {
		return nil, fmt.Errorf("getting a schema of subject %s: %w", subject, err)
	}
	return s, nil
}

// LatestRules returns the latest version of a subject, of which only the number, the id and the rules are always set. A user who may only
// register gets them from Troupe. Other registries ignore the parameter.
func (c *Client) LatestRules(ctx context.Context, subject string) (*Stored, error) {
	s, err := c.stored(ctx, http.MethodGet, VersionPath(subject, Latest)+Query("rulesOnly", true), nil)
	if err != nil {
		return nil, fmt.Errorf("getting the rules of subject %s: %w", subject, err)
	}
	return s, nil
}

// Register adds a schema to a subject that lacks it. Of the result, only the id is always set.
func (c *Client) Register(ctx context.Context, subject string, given Schema, normalize bool) (*Stored, error) {
	s, err := c.stored(ctx, http.MethodPost, "/subjects/"+Escape(subject)+"/versions"+Query("normalize", normalize), given)
	if err != nil {
		return nil, fmt.Errorf("registering a schema in subject %s: %w", subject, err)
	}
	return s, nil
}

// LookUp returns the version of a subject that is the given schema.
func (c *Client) LookUp(ctx context.Context, subject string, given Schema, normalize bool) (*Stored, error) {
	s, err := c.stored(ctx, http.MethodPost, "/subjects/"+Escape(subject)+Query("normalize", normalize), given)
	if err != nil {
		return nil, fmt.Errorf("looking up a schema in subject %s: %w", subject, err)
	}
	return s, nil
}

func (c *Client) stored(ctx context.Context, method, path string, body any) (*Stored, error) {
	s := &Stored{}
	if err := c.Do(ctx, method, path, body, s); err != nil {
		return nil, err
	}
	if byID := strings.HasPrefix(path, "/schemas/"); byID && s.Text == "" || !byID && s.ID <= 0 {
		return nil, fmt.Errorf("invalid response from %s: it names no schema; check that this is a schema registry", c)
	}
	s.Type = cmp.Or(s.Type, schema.Avro)
	return s, nil
}

// dependencyLimit is how many schemas one may refer to, directly or indirectly.
const dependencyLimit = 1000

// Dependencies returns all that references lead to, each after those that it refers to. As in Confluent's serializers, the first
// schema of a name counts, depth first. The references are in the context of subject, unless they name one.
func (c *Client) Dependencies(ctx context.Context, subject string, references []schema.Reference, f Format) ([]schema.Dependency, error) {
	var all []schema.Dependency
	seen := map[string]bool{}
	var visit func(subject string, references []schema.Reference) error
	visit = func(subject string, references []schema.Reference) error {
		for _, r := range references {
			if seen[r.Name] {
				continue
			}
			if seen[r.Name] = true; len(seen) > dependencyLimit {
				return fmt.Errorf("the schema refers to more than %d others", dependencyLimit)
			}
			if ContextOf(r.Subject) == "" {
				r.Subject = ContextOf(subject) + r.Subject
			}
			used, err := c.Version(ctx, r.Subject, r.Version, r.Version != Latest, f)
			if err != nil {
				return fmt.Errorf("reference %s: %w", r.Name, err)
			}
			if err := visit(r.Subject, used.References); err != nil {
				return err
			}
			all = append(all, schema.Dependency{Name: r.Name, Text: used.Text})
		}
		return nil
	}
	err := visit(subject, references)
	return all, err
}
