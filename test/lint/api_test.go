//go:build e2e

package lint

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/cmd/releasetest"
)

// apiRecord holds the Go API that releases have had. A package is public if the record has the line "PATH: package".
const apiRecord = "testdata/api.txt"

// publicFolders hold the Go packages that users import.
var publicFolders = []string{"gateway/client", "test/cluster", "test/sim"}

// notPublic are the packages in publicFolders that users can import and that may change nevertheless, each with the reason.
var notPublic = map[string]string{
	"gateway/client/order":  "the pure core of a group member; no type of it occurs in the client's API",
	"gateway/client/outbox": "the pure core of a publisher; no type of it occurs in the client's API",
}

// recordedAs has the former paths of packages that are not public, and whose types users reach through an alias.
var recordedAs = map[string]string{"gateway/schema/schemaclient": "gateway/schemaclient"}

// TestReleasedGoAPIStays holds the promise that programs written for an earlier release still compile.
func TestReleasedGoAPIStays(t *testing.T) {
	recorded := releasetest.Read(t, apiRecord)
	public, unknown := classifyPackages(sources(t), recorded, notPublic)
	for _, pkg := range unknown {
		t.Errorf("users can import %s, and it is not recorded: add the line %q to %s, or move it below internal/, or list it in "+
			"notPublic with the reason", pkg, pkg+": package", apiRecord)
	}
	for i := range public {
		public[i] = module + public[i]
	}
	now := describeAPI(releasetest.LoadDeclarations(t, public...))
	for _, method := range addedMethods(recorded, now.facts) {
		t.Errorf("got %q, want no new method on a released interface: users implement it. Add a function or another interface", method)
	}
	releasetest.Check(t, apiRecord, "Keep the name as it was, and mark it as deprecated with its successor.", now.facts, now.implied...)
}

// classifyPackages returns the importable packages in publicFolders that are recorded, and those that are neither recorded nor exempt.
func classifyPackages(all []source, recorded []string, exempt map[string]string) (public, unknown []string) {
	importable := map[string]bool{}
	for _, s := range all {
		inFolder := slices.ContainsFunc(publicFolders, func(folder string) bool { return below(s.pkg, folder) })
		if inFolder && !s.isTest && s.file.Name.Name != "main" && !slices.Contains(strings.Split(s.pkg, "/"), "internal") {
			importable[s.pkg] = true
		}
	}
	for _, pkg := range slices.Sorted(maps.Keys(importable)) {
		if slices.Contains(recorded, pkg+": package") {
			public = append(public, pkg)
		} else if exempt[pkg] == "" {
			unknown = append(unknown, pkg)
		}
	}
	return public, unknown
}

// addedMethods returns the facts about methods that a recorded interface has now and did not have.
func addedMethods(recorded, now []string) (added []string) {
	for _, fact := range releasetest.Missing(now, recorded) {
		member, _, isMethod := strings.Cut(fact, ": "+interfaceMethod)
		if isMethod && slices.Contains(recorded, member[:strings.LastIndex(member, ".")]+": interface") {
			added = append(added, fact)
		}
	}
	return added
}
