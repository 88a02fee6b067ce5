package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// CertifiedHostsFile has, by listener, the host for which that listener has had a valid certificate, and its intermediate CA.
const CertifiedHostsFile = "certified-hosts.json"

// ReadCertifiedHosts returns the content of CertifiedHostsFile, or nil if there is no such file.
func ReadCertifiedHosts(dir string) (hosts map[string]string, err error) {
	path := filepath.Join(dir, CertifiedHostsFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &hosts)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	return hosts, nil
}

// WriteCertifiedHosts replaces CertifiedHostsFile.
func WriteCertifiedHosts(dir string, hosts map[string]string) error {
	text, _ := json.Marshal(hosts) // strings can't fail
	return WriteDurably(filepath.Join(dir, CertifiedHostsFile), text)
}
