package local

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/troupe/cert"
)

func TestASecureLocalClusterReplacesNoCA(t *testing.T) {
	l := local{data: t.TempDir()}
	if err := cert.MakeForNodes(l.tlsDir()); err != nil {
		t.Fatal(err)
	}
	if err := l.secureNodes(); err == nil || !strings.Contains(err.Error(), "has a CA") {
		t.Errorf("got %v, want an error that names the CA", err)
	}
}
