package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestUnwritableDirectoryGetsTheUserAndARemedy(t *testing.T) {
	relative, _ := filepath.Abs("data/lock")
	remedy := fmt.Sprintf("user %d, which must be able to write /srv/troupe: run `chown -R %[1]d:%d`", os.Getuid(), os.Getgid())
	for failed, want := range map[fs.PathError]string{
		{Path: "/srv/troupe/lock", Err: syscall.EACCES}: remedy,
		{Path: "/srv", Err: syscall.EACCES}:             "write /srv/troupe",
		{Path: relative, Err: syscall.EPERM}:            "write data",
		{Path: "data/lock", Err: syscall.EROFS}:         "data is read-only",
		{Path: "/srv/troupe.pem", Err: syscall.EACCES}:  "",
		{Path: "data/lock", Err: syscall.ENOSPC}:        "",
	} {
		err := fmt.Errorf("opening: %w", &failed)
		got := ExplainUnwritable(err, "/srv/troupe", "data")
		if !errors.Is(got, err) || !strings.Contains(got.Error(), want) || want == "" && got != err {
			t.Errorf("got %q, want %q with the remedy %q", got, err, want)
		}
	}
}
