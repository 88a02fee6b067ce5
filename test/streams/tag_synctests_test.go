//go:build synctests

package streams

var simulated = []string{"nats", "kafka"}
