package input

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// HideSecretName returns err, unless it says that the file with this name does not exist. That name may be the secret itself, given in
// place of its file, so the result calls it "the file " + what. A name within a directory that exists is a path, and stays.
func HideSecretName(err error, name, what string) error {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || failed.Path != name || exists(name) {
		return err
	}
	if dir := filepath.Dir(name); dir != "." && dir != "/" && exists(dir) {
		return err
	}
	return fmt.Errorf("opening the file %s: %w; want the name of a file, not its contents", what, failed.Err)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
