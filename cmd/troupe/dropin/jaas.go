package dropin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/cmd/troupe/input"
)

var (
	jaasOption = lazyregexp.New(`-Djava\.security\.auth\.login\.config==?["']?(?:file:)?([^\s"']+)`)
	// jaasPiece matches a text in quotes, a comment, or one character.
	jaasPiece = lazyregexp.New(`(?s)"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|//[^\n]*|/\*.*?\*/|.`)
)

// readJAASFile returns the sections of the file that a JVM option names, or else of Bitnami's. It returns nil if there is none.
func (t *translation) readJAASFile() (map[string][]string, error) {
	path := t.findBitnamiConfig("kafka_jaas.conf")
	for _, name := range slices.Sorted(maps.Keys(t.Env)) {
		found := jaasOption.FindStringSubmatch(t.Env[name])
		if found == nil {
			continue
		}
		path = t.findBitnamiOriginal(found[1])
		if name == "KAFKA_OPTS" && len(strings.Fields(t.take("opts"))) > 1 {
			t.Ignored = append(t.Ignored, "KAFKA_OPTS (except for the JAAS file)")
		}
	}
	if path == "" {
		return nil, nil
	}
	return readJAASSections(path, func(string) bool { return true })
}

// readJAASSections reads a JAAS file, in whose used sections the JVM must have nothing to expand.
func readJAASSections(path string, isUsed func(section string) bool) (map[string][]string, error) {
	text, err := input.ReadAnyTextFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading the JAAS file: %w", err)
	}
	sections, err := splitJAASFile(text, isUsed)
	if err != nil {
		return nil, fmt.Errorf("invalid JAAS file %s: %w", path, err)
	}
	return sections, nil
}

// splitJAASFile returns the login modules of each section, in the format of sasl.jaas.config.
func splitJAASFile(text string, isUsed func(section string) bool) (map[string][]string, error) {
	sections, section := map[string][]string{}, ""
	var pending strings.Builder
	invalid := errors.New(`want KafkaServer { CLASS required NAME="VALUE" …; };`)
	for _, piece := range jaasPiece.FindAllString(text, -1) {
		switch before := strings.TrimSpace(pending.String()); {
		case strings.HasPrefix(piece, "//") || strings.HasPrefix(piece, "/*"):
			pending.WriteByte(' ')
			continue
		case strings.Contains(piece, "${") && isUsed(section):
			return nil, errors.New("${…} is not expanded here: write the value itself")
		case !strings.Contains("{;}", piece):
			pending.WriteString(piece)
			continue
		case piece == "{" && section == "":
			section = strings.Trim(before, `"`)
		case piece == ";" && section != "":
			sections[section] = append(sections[section], before+";")
		case before != "" || piece == "{":
			return nil, invalid
		default:
			section = ""
		}
		pending.Reset()
	}
	if section != "" || strings.TrimSpace(pending.String()) != "" {
		return nil, invalid
	}
	return sections, nil
}
