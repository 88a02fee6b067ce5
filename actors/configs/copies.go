package configs

import "github.com/troupe/troupe/actors/msg"

// Copy is what a topic config means for a copy of its topic. gateway/mirror/kinds says which copies carry it.
type Copy int8

const (
	// Portable configs have the same meaning in every topic and cluster.
	Portable Copy = iota
	// MarksCopy is for msg.CopyConfigs.
	MarksCopy
	// NamesNodes is for configs with nodes or racks of one cluster.
	NamesNodes
	// Delivers is for msg.DelayConfigs.
	Delivers
)

// CopyOf returns the Copy of a topic config. Unknown ones count as portable.
func CopyOf(name string) Copy {
	if k, known := byName[msg.TopicResource][name]; known {
		return k.Copy
	}
	return Portable
}

// HiddenUnlessSet reports whether a topic config is described only for topics that have it.
func HiddenUnlessSet(name string) bool {
	k, known := byName[msg.TopicResource][name]
	return known && k.whenSet
}
