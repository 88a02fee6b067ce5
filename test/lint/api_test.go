//go:build e2e

package lint

import (
	"flag"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
)

// releasetest.Golden reads this flag.
var _ = flag.Bool("rewrite", false, "write the golden files")

const rewriteCommand = "go test -tags e2e ./test/lint -run GoldenFile -rewrite"

// publicFolders hold the Go packages that users import.
var publicFolders = []string{"gateway/client", "test/cluster", "test/serdetest", "test/sim"}

// notPublic are the packages in publicFolders that users can import and that the manual does not show, each with the reason.
var notPublic = map[string]string{
	"gateway/client/order":  "the pure core of a group member; no type of it occurs in the client's API",
	"gateway/client/outbox": "the pure core of a publisher; no type of it occurs in the client's API",
}

func TestGoAPIMatchesGoldenFile(t *testing.T) {
	var public []string
	for _, s := range sources(t) {
		inFolder := slices.ContainsFunc(publicFolders, func(folder string) bool { return below(s.pkg, folder) })
		importable := !s.isTest && s.file.Name.Name != "main" && !slices.Contains(strings.Split(s.pkg, "/"), "internal")
		if inFolder && importable && notPublic[s.pkg] == "" && !slices.Contains(public, module+s.pkg) {
			public = append(public, module+s.pkg)
		}
	}
	releasetest.Golden(t, "testdata/api.txt", rewriteCommand, describeAPI(releasetest.LoadDeclarations(t, public...)))
}
