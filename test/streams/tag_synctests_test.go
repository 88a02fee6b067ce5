//go:build e2e && synctests

package streams

var simulated = []string{"nats", "kafka"}
