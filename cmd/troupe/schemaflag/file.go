package schemaflag

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/input"
	"github.com/troupe/troupe/gateway/schema"
	"github.com/troupe/troupe/gateway/schema/schemaclient"
)

// File holds the flags that describe a schema to send.
type File struct {
	name       string // of rpk's --schema
	kind       string
	references []string
	Normalize  bool
}

const FileHelp = "FILE is in UTF-8, or in UTF-16 with a byte-order mark; - is standard input. Its type follows from the extension\n" +
	"(.avsc, .proto) or from its content, unless --type gives it."

func (f *File) AddFlags(c *cobra.Command) {
	c.Flags().StringVar(&f.kind, "type", "", "the `TYPE` of the schema: avro, protobuf or json (default: detected)")
	c.Flags().StringSliceVar(&f.references, "reference", nil,
		"a schema that this one uses, `NAME:SUBJECT:VERSION`; NAME is the Avro type, the Protobuf import or the $ref; repeat for more")
	c.Flags().BoolVar(&f.Normalize, "normalize", false, "ignore orders without a meaning when comparing with registered schemas")
	c.Flags().StringVar(&f.name, "schema", "", "the `FILE`, in place of the argument")
	c.Flags().Lookup("schema").Hidden = true
}

// Read returns the schema of a command whose arguments are SUBJECT FILE.
func (f *File) Read(stdin io.Reader, args []string) (s schemaclient.Schema, err error) {
	if (len(args) == 2) == (f.name != "") {
		return s, cli.Misusef("want a subject and one file, as in: orders-value order.avsc")
	}
	name := f.name
	if name == "" {
		name = args[1]
	}
	for _, text := range f.references {
		r, ok := parseReference(text)
		if !ok {
			return s, cli.Misusef("invalid --reference: got %q, want NAME:SUBJECT:VERSION, as in shop.Money:money:1", text)
		}
		s.References = append(s.References, r)
	}
	if name == "-" {
		name = "standard input"
		s.Text, err = input.ReadText(name, stdin)
	} else {
		s.Text, err = input.ReadTextFile(name)
	}
	if err != nil {
		return s, err
	}
	if strings.TrimSpace(s.Text) == "" {
		return s, fmt.Errorf("%s is empty, want a schema", name)
	}
	s.Type, err = f.typeOf(name, s.Text)
	return s, err
}

// parseReference parses NAME:SUBJECT:VERSION. The name may be a URL, and the subject may begin with a context, as in :.staging:money.
func parseReference(text string) (r schema.Reference, ok bool) {
	var version Version
	at := strings.LastIndex(text, ":")
	if at < 0 || version.Set(text[at+1:]) != nil {
		return r, false
	}
	text = text[:at]
	if at = strings.LastIndex(text, "::."); at < 0 {
		at = strings.LastIndex(text, ":")
	}
	if at < 1 || at == len(text)-1 {
		return r, false
	}
	return schema.Reference{Name: text[:at], Subject: text[at+1:], Version: int(version)}, true
}

var schemaTypes = map[string]schema.Type{
	"avro": schema.Avro, "avsc": schema.Avro, "protobuf": schema.Protobuf, "proto": schema.Protobuf, "json": schema.JSON,
}

func (f *File) typeOf(name, text string) (schema.Type, error) {
	if f.kind != "" {
		if t, ok := schemaTypes[strings.ToLower(f.kind)]; ok {
			return t, nil
		}
		return "", cli.Misusef("invalid --type: got %q, want avro, protobuf or json", f.kind)
	}
	// Avro schemas are saved as .json, too.
	if t := schemaTypes[strings.ToLower(strings.TrimPrefix(filepath.Ext(name), "."))]; t == schema.Avro || t == schema.Protobuf {
		return t, nil
	}
	var members map[string]any
	notJSON := json.Unmarshal([]byte(text), &members)
	kind, _ := members["type"].(string)
	switch {
	case slices.Contains([]string{"record", "enum", "fixed"}, kind):
		return schema.Avro, nil
	case kind == "object" || members["$schema"] != nil:
		return schema.JSON, nil
	case strings.HasPrefix(strings.TrimSpace(text), "syntax"):
		return schema.Protobuf, nil
	case strings.HasPrefix(strings.TrimSpace(text), "{") && notJSON != nil:
		return "", fmt.Errorf("%s is not valid JSON: %w; Avro with comments needs --type", name, schema.WithPosition(text, notJSON))
	}
	return "", cli.Misusef("the type of the schema in %s is ambiguous: give --type avro, protobuf or json", name)
}
