// Package streams is `troupe streams`: it resets an application of the Go streams library.
package streams
