package serve

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/cli"
)

// usersIn returns what --users reads from a file with this content.
func usersIn(t *testing.T, content string) ([]node.User, error) {
	t.Helper()
	s := settings{users: filepath.Join(t.TempDir(), "users.txt")}
	if err := os.WriteFile(s.users, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return s.firstUsers()()
}

func TestFirstUsersAreReadAsEditorsSaveThem(t *testing.T) {
	const text = "# administrators\r\nann:pass:word\r\n\r\n \r\nJürgen:größe\r\n"
	wide := []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(text)) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	want := []node.User{{Name: "ann", Password: "pass:word", Written: "pass:word"}, {Name: "Jürgen", Password: "größe", Written: "größe"}}
	for name, content := range map[string]string{"UTF-8": text, "with a mark": "\uFEFF" + text, "UTF-16": string(wide),
		"without a last newline": strings.TrimRight(text, "\r\n")} {
		if got, err := usersIn(t, content); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, %v, want %v", name, got, err, want)
		}
	}
}

func TestUnusableFirstUsersAreRefusedWithoutTheirPasswords(t *testing.T) {
	for content, want := range map[string]string{
		"":                            "no users",
		"ann:secret\n#\nann:secret":   "line 3: user ann is in line 1 already",
		"ann:secret\nsecret":          "line 2: want NAME:PASSWORD",
		"ann:":                        "line 1: want NAME:PASSWORD",
		":secret":                     "line 1: want NAME:PASSWORD",
		"ann:secret ":                 "space",
		"ann: secret":                 "space",
		"ann:secret\xfc":              "line 1 is not UTF-8",
		"a\x00n\x00n\x00:\x00secret":  "line 1 has zero bytes",
		"\xFF\xFEa\x00:\x00s\x00\x00": "line 1: it is not valid UTF-16",
	} {
		if _, err := usersIn(t, content); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want an error with %q and without the password", content, err, want)
		}
	}
}

func TestErrorsOfANodeDoNotRepeatASecretThatWasGivenAsItsFile(t *testing.T) {
	s := settings{users: "admin:" + mark, openIDSecret: mark}
	_, ofUsers := s.firstUsers()()
	_, ofOpenID := s.openID().Secret()
	for _, err := range []error{ofUsers, ofOpenID} {
		if !errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), mark) {
			t.Errorf("got %v, want a missing file, without the secret", err)
		}
	}

	path := filepath.Join(t.TempDir(), "misspelt")
	if _, err := cli.ReadSecret(path); !strings.Contains(fmt.Sprint(err), path) {
		t.Errorf("got %v, want the path %s named", err, path)
	}
}

// mark is a part of each password in this test, of right and wrong ones.
const mark = "hunter2"
