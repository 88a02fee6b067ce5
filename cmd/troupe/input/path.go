package input

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/troupe/troupe/actors/lazyregexp"
)

// urlScheme matches the beginning of a URL. Java writes file:/ with one slash, and so does a program that has cleaned s3:// as a path.
var urlScheme = lazyregexp.New(`(?i)^\s*(?:([a-z][a-z0-9+.-]+)://|(file|s3):/)`)

// CheckPath rejects a URL, which the file system would take for a relative path. The error shows only its scheme, since the rest may
// have a password or a signature.
func CheckPath(path string) error {
	found := urlScheme.FindStringSubmatch(path)
	if found == nil {
		return nil
	}
	return fmt.Errorf(`got a URL (%[1]s://…), want a local path. If Troupe 0.4.0 or earlier wrote to it, the files are in "%[1]s:" in `+
		"its working directory: put ./ before the URL to use them", found[1]+found[2])
}

// readFile passes a file to read. The error of opening it explains a URL, and does not repeat contents that were given as the name.
// It covers the paths that are in files of properties.
func readFile(path string, read func(string, io.Reader) (string, error)) (string, error) {
	f, err := os.Open(path)
	if strings.ContainsAny(path, "=\n") { // these may be properties with a password
		err = HideSecretName(err, path, "whose name has = or a line end")
	}
	if err != nil {
		return "", cmp.Or(CheckPath(path), err)
	}
	defer f.Close()
	return read(path, f)
}
