package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const kafkaSources = "../../gateway/kafka"

// kafkaReference takes the versions from a node, and the texts from the comments of gateway/kafka.
func kafkaReference(t *testing.T, page *markdown) {
	advertised, err := kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), spawn(t, filepath.Join(t.TempDir(), "data")).client(t))
	if err != nil {
		t.Fatal(err)
	}
	_, sections, _ := strings.Cut(parseSource(t, filepath.Join(kafkaSources, "doc.go")).Doc.Text(), "\n# ")
	sections, permissions, _ := strings.Cut(sections, "\n\t")
	var rows [][]string
	var notes markdown
	supported := map[int16]bool{}
	for _, api := range advertised.ApiKeys {
		name, text, _ := strings.Cut(apiComment(t, api.ApiKey), fmt.Sprintf(" (%d) ", api.ApiKey))
		needs := regexp.MustCompile(fmt.Sprintf(`(?m)^\t?%d +\w+ +(.*)$`, api.ApiKey)).FindStringSubmatch(permissions)
		if text == "" || needs == nil {
			t.Fatalf("API %d: want a comment that begins with `NAME (%[1]d)`, and a line in the permissions of doc.go", api.ApiKey)
		}
		versions := fmt.Sprint(api.MinVersion)
		if api.MaxVersion > api.MinVersion {
			versions += fmt.Sprint("–", api.MaxVersion)
		}
		rows = append(rows, []string{fmt.Sprint(api.ApiKey), fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name)), versions, needs[1]})
		supported[api.ApiKey] = true
		notes.block("### %s", name)
		addComment(&notes, name+" "+text)
	}
	var missing []string
	for key := range int16(kmsg.MaxKey + 1) {
		if !supported[key] && kmsg.RequestForKey(key) != nil {
			missing = append(missing, fmt.Sprintf("%s (%d)", kmsg.NameForKey(key), key))
		}
	}
	page.block("# Kafka API")
	page.block("Responses, error codes included, are those of Apache Kafka 4.4, except for the differences on this page.")
	page.block("## Supported APIs")
	page.block("These are the versions that a node advertises. During a rolling upgrade, an API that the previous release lacks is\n" +
		"advertised once all nodes are upgraded. The [permissions](#permissions) apply while ACLs are enforced.")
	page.table("key | API | versions | permissions", rows)
	page.block("## Unsupported APIs")
	page.block("Each API above has all versions that Kafka 4.4 has, except for TxnOffsetCommit 6. That drops the names of topics, so\n" +
		"programs that build the request themselves would fail after an upgrade. The following APIs are not advertised:")
	page.block("%s.", strings.Join(missing, ", "))
	page.table("keys | why", [][]string{
		{"71, 72", "Client telemetry needs a Java plug-in. Kafka without one does not advertise them either"},
		{"80–82, 94", "There are no dedicated controllers, and the voters of the metadata quorum are managed automatically"},
		{"93", "Storing the processors of a topology needs a Java plug-in. Clients only send them when a broker asks"},
		{"all others", "Kafka's nodes send them to each other. Troupe's nodes have their own protocol"},
	})
	addComment(page, "# "+sections)
	page.block("## Each API")
	page.blocks = append(page.blocks, notes.blocks...)
}

func parseSource(t *testing.T, path string) *ast.File {
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// apiComment returns the comment on the function that registers an API.
func apiComment(t *testing.T, key int16) string {
	paths, err := filepath.Glob(fmt.Sprintf("%s/%02d_*.go", kafkaSources, key))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		for _, declaration := range parseSource(t, path).Decls {
			if f, ok := declaration.(*ast.FuncDecl); ok && f.Name.Name == "init" && f.Doc != nil {
				return f.Doc.Text()
			}
		}
	}
	return ""
}

var (
	sourceFile = regexp.MustCompile(`\s\(\w+\.go\)|,\s\w+\.go`)
	// nextVersion matches the start of a note on a version: at the beginning, after the end of another note, or in a column.
	nextVersion = regexp.MustCompile(`(?m)(?:\A|[.;]\s)(v\d[v\d, -]*(?: to v\d+)?(?: \(KIP-\d+\))?):\s|\n?^(v[\d-]+)  +`)
)

// addComment adds the paragraphs of a Go comment, without what concerns only the implementation.
func addComment(page *markdown, text string) {
	for paragraph := range strings.SplitSeq(strings.Trim(sourceFile.ReplaceAllString(text, ""), "\n"), "\n\n") {
		switch paragraph = asProse(paragraph); {
		case strings.HasPrefix(paragraph, "The stages:"):
		case strings.HasPrefix(paragraph, "# "):
			page.block("#%s", paragraph)
		case paragraph[0] == 'v':
			var items []string
			for item := range strings.SplitSeq(nextVersion.ReplaceAllString(paragraph, "\x00$1$2: "), "\x00") {
				if item != "" {
					items = append(items, "- "+strings.TrimSuffix(strings.ReplaceAll(item, "\n", " "), "."))
				}
			}
			page.block("%s", strings.Join(items, "\n"))
		default:
			page.block("%s", indentation.ReplaceAllString(paragraph, ""))
		}
	}
}
