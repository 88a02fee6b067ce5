// Package migrate is `troupe migrate`: it plans and moves applications from Kafka one at a time, and back. gateway/mirror/waves does the
// steps.
package migrate
