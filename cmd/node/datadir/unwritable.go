package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Unwritable returns the one of dirs that err says can't be written or created, or else "".
func Unwritable(err error, dirs ...string) string {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(failed, fs.ErrPermission) && !errors.Is(failed, syscall.EROFS) {
		return ""
	}
	for _, dir := range dirs {
		if contains(dir, failed.Path) || contains(failed.Path, dir) {
			return dir
		}
	}
	return ""
}

func contains(dir, path string) bool {
	dir, dirErr := filepath.Abs(dir)
	path, pathErr := filepath.Abs(path)
	return dirErr == nil && pathErr == nil && strings.HasPrefix(path+"/", dir+"/")
}

// ExplainUnwritable adds the user and the remedy to such an error. It returns other errors unchanged.
func ExplainUnwritable(err error, dirs ...string) error {
	switch dir := Unwritable(err, dirs...); {
	case dir == "":
		return err
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%w; %s is read-only: mount a volume there without :ro, or under systemd add it to ReadWritePaths", err, dir)
	default:
		return fmt.Errorf("%w; the node runs as user %d, which must be able to write %s: run `chown -R %[2]d:%[4]d` on it, for a container "+
			"on its source on the host, or run the node as its owner; in Kubernetes, set the pod's securityContext.fsGroup",
			err, os.Getuid(), dir, os.Getgid())
	}
}
