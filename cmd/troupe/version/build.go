package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// build describes this binary.
type build struct {
	Version  string `json:"version"`
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

func ThisBuild() build {
	b := build{Version: Of(""), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return b
	}
	b.Version = Of(info.Main.Version)
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			b.Revision = s.Value
		}
	}
	return b
}

func (b build) String() string {
	if b.Revision == "" {
		return fmt.Sprintf("troupe %s (%s, %s)", b.Version, b.Go, b.Platform)
	}
	return fmt.Sprintf("troupe %s, revision %s (%s, %s)", b.Version, b.Revision, b.Go, b.Platform)
}
