package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/partitions/directories"
)

var directoryMetrics = table[directories.Status]{
	{newDesc("directory", "online", "1 while the data directory can be used, 0 after it has failed.", "directory"), gauge,
		func(s *directories.Status) float64 { return boolValue(s.Err == nil) }},
	{newDesc("directory", "free_bytes", "Free space of the data directory's disk, -1 if it is unknown.", "directory"), gauge,
		func(s *directories.Status) float64 { return float64(s.Free) }},
	{newDesc("directory", "total_bytes", "Size of the data directory's disk, -1 if it is unknown.", "directory"), gauge,
		func(s *directories.Status) float64 { return float64(s.Total) }},
}

// directoryCollector collects the metrics of each data directory.
type directoryCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (directoryCollector) Describe(to chan<- *prometheus.Desc) { directoryMetrics.describe(to) }

// Collect implements prometheus.Collector.
func (c directoryCollector) Collect(to chan<- prometheus.Metric) {
	if !c.m.attached.Load() {
		return
	}
	for _, d := range c.m.parts.Directories.Status() {
		directoryMetrics.collect(to, &d, d.Path)
	}
}

// countDisksOnce corrects the sum of a metric over its labels, in which directories on one file system repeat its space.
func (m *Meter) countDisksOnce(name string, sum float64) float64 {
	switch name {
	case "troupe_directory_free_bytes":
		return float64(m.parts.Directories.Space().Free)
	case "troupe_directory_total_bytes":
		return float64(m.parts.Directories.Space().Total)
	}
	return sum
}
