package remote

import (
	"testing"

	"github.com/troupe/troupe/wal/objects"
)

func TestEndOfWhateverAnUploadHasWrittenLast(t *testing.T) {
	b := newBucket(t)
	object := b.store(Key{Term: 1}, 3, 8, "v")
	_, manifest, err := NewManifest([]Object{object}).Write(b.get, b.put, b.newKey)
	b.check(err)
	page, err := WriteJSON(b.get, b.put, pageMagic, b.newKey(), []Object{object})
	b.check(err)
	b.objects["short"], b.objects["other"] = []byte("x"), make([]byte, 100)
	for key, want := range map[string]int64{object.Key: 8, manifest.Key: 8, page.Key: 8, "short": 0, "other": 0} {
		if got, err := EndOf(b.get, objects.Info{Key: key, Size: int64(len(b.objects[key]))}); got != want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", key, got, err, want)
		}
	}
}
