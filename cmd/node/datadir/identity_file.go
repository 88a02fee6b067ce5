package datadir

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/troupe/troupe/actors/lazyregexp"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// With another id, a node would take its logs for those of a replaced disk, and without one it can't use them. So the identity file
// ends with the field "checksum", the CRC-32 of the bytes before it, and has a copy. Earlier releases ignore both, and write neither.
const copySuffix = ".copy"

var checksumField = lazyregexp.New(`,"checksum":"[^"]*"}\n$`)

// withChecksum returns a JSON object with the right checksum.
func withChecksum(text []byte) []byte {
	fields := bytes.TrimSuffix(bytes.TrimSpace(checksumField.ReplaceAll(text, []byte("}"))), []byte("}"))
	return fmt.Appendf(nil, "%s,\"checksum\":\"%08x\"}\n", fields, crc32.ChecksumIEEE(fields))
}

func isWhole(text []byte) bool {
	return json.Valid(text) && (!checksumField.Match(text) || bytes.Equal(text, withChecksum(text)))
}

// readIdentityFile returns the content and the path of a directory's identity file. text is nil if there is none.
func readIdentityFile(dir string) (text []byte, path string, err error) {
	path = filepath.Join(dir, IdentityFile)
	text, err = os.ReadFile(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, path, nil
	case err != nil:
		return nil, path, fmt.Errorf("reading the identity of the data directory: %w", err)
	case !isWhole(text):
		return nil, path, fmt.Errorf("reading %s: %w; %s", path, bootstrap.ErrDamaged, restoreAdvice(dir))
	}
	return text, path, nil
}

// restoreAdvice says how to get a directory's identity file back.
func restoreAdvice(dir string) string {
	path := filepath.Join(dir, IdentityFile)
	if text, _ := os.ReadFile(path + copySuffix); isWhole(text) {
		return fmt.Sprintf("copy %s to %s", path+copySuffix, path)
	}
	return "restore the file from a backup, or empty the directory if other nodes have replicas of all its partitions"
}

// CheckIdentity returns an error if the identity file of a directory is corrupt, or has gone missing. It wraps bootstrap.ErrDamaged.
func CheckIdentity(dir string) error {
	text, path, err := readIdentityFile(dir)
	if _, noCopy := os.Stat(path + copySuffix); text == nil && err == nil && noCopy == nil {
		return fmt.Errorf("reading %s: %w or missing; %s", path, bootstrap.ErrDamaged, restoreAdvice(dir))
	}
	return err
}

func writeIdentityFile(dir string, id any) error {
	text, err := json.Marshal(id)
	if err != nil {
		return err
	}
	return writeWithCopy(filepath.Join(dir, IdentityFile), withChecksum(text))
}

// ProtectIdentity adds the checksum to a directory's identity file and renews its copy, where that is necessary. The caller must hold
// the directory's lock.
func ProtectIdentity(dir string) error {
	text, path, err := readIdentityFile(dir)
	if text == nil {
		return err
	}
	return writeWithCopy(path, withChecksum(text))
}

func writeWithCopy(path string, text []byte) error {
	for _, file := range []string{path, path + copySuffix} {
		if old, _ := os.ReadFile(file); bytes.Equal(old, text) {
			continue
		}
		if err := WriteDurably(file, text); err != nil {
			return err
		}
	}
	return nil
}
