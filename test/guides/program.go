package guides

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/troupe/troupe/test/manual"
)

// assembler fills the templates in testdata, which testdata/main.go.tmpl describes.
type assembler struct {
	t     testing.TB
	files map[string]string
	// registered has the examples that the program can run, and inserted those whose text it has.
	registered, inserted []manual.Example
}

// assemble returns the files of the program that runs the manual's Go examples, and these examples. One program is linked faster than many.
func assemble(t testing.TB) (files map[string]string, examples []manual.Example) {
	t.Helper()
	a := &assembler{t: t, files: map[string]string{}}
	all, err := template.New("").Funcs(template.FuncMap{"at": a.at, "printed": a.printed, "text": a.text, "program": a.program}).
		ParseGlob(filepath.Join(manual.Root(t), "test/guides/testdata/*.go.tmpl"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range all.Templates() {
		var text strings.Builder
		if err := file.Execute(&text, nil); err != nil {
			t.Fatal(err)
		}
		a.files[strings.TrimSuffix(file.Name(), ".tmpl")] = text.String()
	}
	return a.files, slices.DeleteFunc(a.registered, func(e manual.Example) bool { return !slices.Contains(a.inserted, e) })
}

func (a *assembler) at(page, part string) string {
	e := find(a.t, page, part)
	a.registered = append(a.registered, e)
	return fmt.Sprintf("%q", e)
}

func (a *assembler) printed() string { return a.insert(a.registered[len(a.registered)-1]) }

func (a *assembler) text(page, part string) string { return a.insert(find(a.t, page, part)) }

// places has the addresses and directories of the examples, each with what stands for it.
var places = strings.NewReplacer(`"kafka://localhost:9092"`, "URL", `"http://10.0.0.7:8000"`, "ownAddress", "/var/lib/app/", "")

func (a *assembler) insert(e manual.Example) string {
	a.inserted = append(a.inserted, e)
	return places.Replace(e.Text)
}

func (a *assembler) program(name, page string) string {
	a.files[name+"/main.go"] = strings.Replace(a.text(page, "package main"), "package main", "package "+name, 1) +
		"\nvar URL string\n\nfunc Main(url string) error { URL = url; main(); return nil }\n"
	return fmt.Sprintf("%q", path.Join("github.com/troupe/troupe/test/guides/example", name))
}
