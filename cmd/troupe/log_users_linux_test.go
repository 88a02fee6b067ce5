package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/troupe/troupe/test/program"
)

// nobody is the user who runs the node if the tests run as root.
const nobody = 65534

// nodeUsersDirectory returns a crashed data directory of a user who is not root, and a function that runs troupe log as that user.
func nodeUsersDirectory(t *testing.T) (data string, command func(args ...string) *exec.Cmd) {
	t.Helper()
	data, _ = afterPowerLoss(t)
	binary, user := program.Troupe(t), &syscall.SysProcAttr{}
	if err := os.WriteFile(filepath.Join(data, "LOCK"), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	if os.Geteuid() == 0 {
		user.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
		walk(t, data, func(path string) error { return os.Chown(path, nobody, nobody) })
	}
	open, err := os.Open(binary) // the user may lack access to its directory
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { open.Close() })
	if err := os.Chmod(filepath.Dir(data), 0o755); err != nil {
		t.Fatal(err)
	}
	return data, func(args ...string) *exec.Cmd {
		c := exec.Command("/proc/self/fd/3", append([]string{"log"}, args...)...)
		c.SysProcAttr, c.ExtraFiles = user, []*os.File{open}
		return c
	}
}

func walk(t *testing.T, dir string, visit func(path string) error) {
	t.Helper()
	if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, _ error) error { return visit(path) }); err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableFileIsNoCorruption(t *testing.T) {
	for _, file := range []string{"commitlog", "journal", "partitions/a-0/00000000000000000021"} {
		data, command := nodeUsersDirectory(t)
		if err := os.Chmod(filepath.Join(data, file), 0); err != nil {
			t.Fatal(err)
		}
		for _, args := range [][]string{{"verify"}, {"dump"}, {"repair"}, {"repair", "--apply"}} {
			out, err := command(append(args, data)...).CombinedOutput()
			got := string(out)
			if err == nil || !strings.Contains(got, "as the user that the node runs as") || strings.Contains(got, "DAMAGED") {
				t.Errorf("log %s without access to %s: got %s, %v; want an error with advice on the user", args, file, got, err)
			}
		}
	}
}

func TestRepairExaminesAReadOnlyDirectory(t *testing.T) {
	data, command := nodeUsersDirectory(t)
	walk(t, data, func(path string) error { return os.Chmod(path, 0o555) })
	defer walk(t, data, func(path string) error { return os.Chmod(path, 0o755) })
	if got, err := command("repair", data).CombinedOutput(); err != nil || string(got) != "0 of 1 log damaged\n" {
		t.Errorf("got %s, %v; want no damage", got, err)
	}
}

func TestRepairByRootLeavesFilesOfTheNodesUser(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as another user")
	}
	data, _ := nodeUsersDirectory(t)
	if got, err := exec.Command(program.Troupe(t), "log", "repair", "--apply", data).CombinedOutput(); err != nil {
		t.Fatalf("got %s, %v; want a repair", got, err)
	}
	walk(t, data, func(path string) error {
		var file syscall.Stat_t
		err := syscall.Stat(path, &file)
		if file.Uid != nobody {
			t.Errorf("%s: got the owner %d, want %d", path, file.Uid, nobody)
		}
		return err
	})
}
