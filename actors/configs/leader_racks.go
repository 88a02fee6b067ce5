package configs

import (
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// The names of the configs that pin leaders: of a topic, and its default.
const (
	LeaderRacks        = "leader.racks"
	DefaultLeaderRacks = "default.leader.racks"
)

// RackAwareReads is the name of the config that lets NATS and HTTP consumers read from followers.
const RackAwareReads = "rack.aware.reads.enable"

// Racks are the racks to which leaders are pinned, the best first. Without any, all racks rank the same.
type Racks []string

// Rank is lower for a better rack. All that are not listed come last.
func (r Racks) Rank(rack string) int {
	if at := slices.Index(r, rack); at >= 0 {
		return at
	}
	return len(r)
}

// ParseRacks parses a value of LeaderRacks or DefaultLeaderRacks.
func ParseRacks(value string) Racks { return parseList(trim(value)) }

// LeaderRacks returns the racks to which the leaders of a topic with these layers are pinned.
func (l Layers) LeaderRacks() Racks {
	if l.Own[LeaderRacks] == "" && l.Cluster[DefaultLeaderRacks] == "" && l.Static[DefaultLeaderRacks] == "" {
		return nil // the controller asks for every topic, and Resolve allocates
	}
	return ParseRacks(*Resolve(msg.TopicResource, LeaderRacks, l).Value)
}
