package doctor

import (
	"strings"
	"testing"
)

func TestOnlyDirectoriesOnAnonymousVolumesAreRecognized(t *testing.T) {
	mounts := strings.ReplaceAll(`1 0 0:50 / / rw - overlay overlay rw
2 1 8:1 /var/lib/docker/volumes/ID/_data /var/lib/troupe rw - ext4 /dev/sda1 rw
3 2 8:1 /var/lib/docker/volumes/named/_data /var/lib/troupe/named rw - ext4 /dev/sda1 rw
4 1 8:2 /ID/_data /a\040disk rw - xfs /dev/sdb rw
5 1 8:1 /var/lib/docker/volumes/ID/_data /covered rw - ext4 /dev/sda1 rw
6 5 8:1 /srv/troupe /covered rw - ext4 /dev/sda1 rw
`, "ID", strings.Repeat("0f", 32))
	for dir, want := range map[string]bool{
		"/var/lib/troupe": true, "/var/lib/troupe/node": true, "/a disk": true,
		"/var/lib/troupe2": false, "/var/lib/troupe/named": false, "/covered": false, "/": false,
	} {
		if got := anonymousVolume.MatchString(mountSource(mounts, dir)); got != want {
			t.Errorf("%s: got anonymous %v, want %v", dir, got, want)
		}
	}
}
