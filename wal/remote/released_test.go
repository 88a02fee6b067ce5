package remote

import (
	"slices"
	"testing"
)

// The store in test/stored has objects and manifests, but too few for a page.
// The bytes are those of release 9afeb794. Never change them: see docs/CONTRIBUTING.md.
func TestReleasedManifestWithAPageIsRead(t *testing.T) {
	released := map[string]string{
		"m": `m{"pages":[{"key":"p","size":121,"count":1,"start":1,"end":2,"bytes":4,"maxTimestamp":5,"maxTime":5}]}` +
			"\x00\x00\x00\x72TRM1\x0c\x87\xff\xe1",
		"p": `p[{"key":"o","start":1,"end":2,"size":4,"footerSize":3,"maxTimestamp":5,"uploadedAt":6,"transactional":true}]` +
			"\x00\x00\x00\x79TRP1\xd1\x76\x42\x46",
	}
	get := func(key string, at, size int64) ([]byte, error) { return []byte(released[key][at : at+size]), nil }
	m, err := ReadManifest(get, Ref{Key: "m", Size: int64(len(released["m"]))})
	if err != nil || len(m.root.Pages) != 1 {
		t.Fatalf("got %+v, %v, want a manifest with one page", m, err)
	}
	want := []Object{{Key: "o", Start: 1, End: 2, Size: 4, FooterSize: 3, MaxTimestamp: 5, UploadedAt: 6, Transactional: true}}
	if got, err := readPage(get, m.root.Pages[0]); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
}
