// Package link is `troupe link`: it creates, shows, pauses, reverses and fails over the links that copy topics from another cluster.
package link
