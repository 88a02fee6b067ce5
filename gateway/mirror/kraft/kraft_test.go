//troupe:norace

package kraft

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// Kafka 4.4.0 wrote testdata, and dump.txt is its tool's output for all four files. The user early was removed before the snapshots. After
// the newest one, ann got another password, gone was removed, and late was added.
var passwords = map[string]string{"adminscram": "admin-secret-256", "ann": "ann-secret", "bob": "bob-secret", "late": "late-secret",
	`zoë "z" payload: {`: "zoe-secret"}

const firstSegment, newestSnapshot = "00000000000000000000.log", "00000000000000000039-0000000001.checkpoint"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func read(path string) (all []msg.ScramCredential, said string) {
	var l Log
	err := l.AddPath(path)
	if err == nil {
		all, err = l.Credentials()
	}
	if err != nil {
		return nil, "error: " + err.Error()
	}
	return all, strings.Join(l.Warnings, "\n")
}

func TestCredentialsAreThoseOfTheLastPasswords(t *testing.T) {
	all, said := read("testdata")
	if len(all) != 2*len(passwords) || said != "" {
		t.Fatalf("got %d credentials and %q, want %d", len(all), said, 2*len(passwords))
	}
	for _, c := range all {
		if c.Mechanism != msg.ScramSHA256 {
			continue
		}
		key := hmac.New(sha256.New, must(pbkdf2.Key(sha256.New, passwords[c.User], c.Salt, int(c.Iterations), sha256.Size)))
		key.Write([]byte("Server Key"))
		if !bytes.Equal(c.ServerKey, key.Sum(nil)) {
			t.Errorf("user %s: got another server key, want that of %q", c.User, passwords[c.User])
		}
	}
}

var base64Text = regexp.MustCompile(`[A-Za-z0-9+]{30}`)

// expect checks what is said about a path, and whether it yields all credentials.
func expect(t *testing.T, name, path string, complete bool, want string) {
	t.Helper()
	all, _ := read("testdata")
	got, said := read(path)
	said = strings.ReplaceAll(said, path, "PATH")
	if reflect.DeepEqual(got, all) != complete || !regexp.MustCompile(want).MatchString(said) || base64Text.MatchString(said) {
		t.Errorf("%s: got %d credentials and %q, want all: %v, and %q without a key", name, len(got), said, complete, want)
	}
}

func TestCopiesOfTheDirectoryAreReadOrRejected(t *testing.T) {
	log := must(os.ReadFile(filepath.Join("testdata", logDirectory, firstSegment)))
	snapshot := must(os.ReadFile(filepath.Join("testdata", logDirectory, newestSnapshot)))
	from := func(offset int64) (rest []byte) {
		for rest = log; record.Batch(rest).BaseOffset() < offset; {
			rest = rest[record.Batch(rest).Size():]
		}
		return rest
	}
	segment := func(offset int) string { return fmt.Sprintf("%020d.log", offset) }
	flipped := bytes.Clone(log)
	flipped[len(log)-20]++
	type files = map[string][]byte
	for name, c := range map[string]struct {
		files    files
		complete bool
		want     string
	}{
		"no snapshot":      {files{firstSegment: log}, true, "^$"},
		"two segments":     {files{firstSegment: log[:len(log)-len(from(30))], segment(30): from(30)}, true, "^$"},
		"trimmed log":      {files{newestSnapshot: snapshot, segment(30): from(30), newestSnapshot + ".part": nil}, true, "^$"},
		"torn end":         {files{firstSegment: slices.Concat(log, log[:70])}, true, "^PATH.* ends inside a batch"},
		"only a snapshot":  {files{newestSnapshot: snapshot}, false, "^there is only a snapshot"},
		"no beginning":     {files{segment(30): from(30)}, false, "^the log begins at offset 30"},
		"gap":              {files{newestSnapshot: snapshot, segment(44): from(44)}, false, "error: the offsets 39 to 43 are missing"},
		"cut-off snapshot": {files{newestSnapshot: snapshot[:1000], firstSegment: log}, false, "error: .* is cut off"},
		"flipped byte":     {files{firstSegment: flipped}, false, "error: .*CRC"},
		"a topic's log":    {files{firstSegment: record.BuildTimed([]record.Record{{Value: []byte("abc")}})}, false, "no metadata record"},
		"empty":            {nil, false, "error: PATH has no metadata log"},
	} {
		dir := t.TempDir()
		for file, content := range c.files {
			must(0, os.WriteFile(filepath.Join(dir, file), content, 0o600))
		}
		expect(t, name, dir, c.complete, c.want)
	}
}

func TestDumpsAreReadAsPeopleSaveThem(t *testing.T) {
	whole := string(must(os.ReadFile("testdata/dump.txt")))
	log := strings.Split(whole, "Dumping ")[2]
	replace := func(text, pattern, with string) string {
		return regexp.MustCompile("(?m)"+pattern).ReplaceAllString(text, with)
	}
	grep := func(text string) string {
		return strings.Join(regexp.MustCompile(`.*SCRAM.*\n`).FindAllString(text, -1), "")
	}
	utf16 := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder()
	for name, c := range map[string]struct {
		text     string
		complete bool
		want     string
	}{
		"whole":           {whole, true, "^$"},
		"twice":           {whole + whole, true, "^$"},
		"from PowerShell": {must(utf16.String(replace(whole, "\n", "\r\n"))), true, "^$"},
		"prefixed":        {replace("a warning\n"+whole, "^", "kafka-1  | "), true, "^$"},
		"without offsets": {replace(whole, `offset: \d+ CreateTime.*headerKeys: \[\]( Snapshot.*)?`, ""), true, "^$"},
		"grep of a log":   {grep(log), true, "^PATH has only some lines"},
		"grep of all":     {grep(whole), false, "error: .*without grep"},
		"in ASCII":        {replace(whole, "ë", "?"), false, "^the name .*LC_ALL"},
		"wrapped":         {replace(whole, `"storedKey"`, "\n$0"), false, `error: PATH, line \d+: the record is cut off`},
		"redacted":        {replace(whole, `"serverKey":"[^"]*"`, `"serverKey":""`), false, "error: .*lacks its salt or keys"},
		"not decoded":     {replace(whole, `^\|.*`, ""), false, "error: .*--cluster-metadata-decoder"},
		"corrupt":         {replace(whole, "isvalid: true", "isvalid: false"), false, "error: .*corrupt batch"},
	} {
		path := filepath.Join(t.TempDir(), "dump.log")
		must(0, os.WriteFile(path, []byte(c.text), 0o600))
		expect(t, name, path, c.complete, c.want)
	}
}

func TestOnlyChangesOfEndedTransactionsCount(t *testing.T) {
	set := func(offset int64) change { return change{kind: credentialSet, offset: offset} }
	begin, end, abort := change{kind: transactionBegun}, change{kind: transactionEnded}, change{kind: transactionAborted}
	got := committed([]change{set(1), begin, set(2), abort, begin, set(3), end, set(4), begin, set(5)})
	if want := []change{set(1), set(3), set(4)}; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
