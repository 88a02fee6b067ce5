package main

import (
	"embed"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"
)

//go:embed all:helm/troupe
var chart embed.FS

// unreleased are the lines of Chart.yaml that a release replaces.
const unreleased = "version: 0.0.0\nappVersion: latest\n"

// writeChart writes the Helm chart for the images of a version, and returns its name.
func writeChart(out, version string, modified time.Time) (string, error) {
	var entries []entry
	err := fs.WalkDir(chart, "helm/troupe", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := chart.ReadFile(path)
		if d.Name() == "Chart.yaml" {
			text := strings.Replace(string(data), unreleased, fmt.Sprintf("version: %s\nappVersion: %s\n", version, imageTag(version)), 1)
			data = []byte(text)
		}
		entries = append(entries, entry{name: strings.TrimPrefix(path, "helm/"), mode: 0o644, data: data})
		return err
	})
	if err != nil {
		return "", err
	}
	data, err := packed(entries, modified)
	if err != nil {
		return "", err
	}
	name := fmt.Sprintf("troupe-%s-chart.tgz", version)
	return name, os.WriteFile(filepath.Join(out, name), data, 0o644)
}
