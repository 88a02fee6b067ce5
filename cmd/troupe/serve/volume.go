package serve

import "github.com/troupe/troupe/gateway/ops/doctor"

// volumeWarning returns a warning if a directory may lose its files, or else "".
func volumeWarning(dir string) string {
	switch doctor.FileSystem(dir) {
	case "overlayfs": // what a container writes to if it has no volume
		return "the data directory is on an overlay file system: in a container, all records are lost with it; mount a volume there"
	case "tmpfs", "ramfs":
		return "the data directory is in memory (tmpfs or ramfs): all records are lost when the machine restarts; give a " +
			"directory on a disk with --data"
	}
	if doctor.OnAnonymousVolume(dir) {
		return "the data directory is on an anonymous volume: a new container starts empty, as after `docker compose down`; mount a " +
			"named volume there"
	}
	return ""
}
