//go:build e2e && !synctests

package streams

// simulated are the protocols that the simulator can run in this build.
var simulated = []string{"nats"}
