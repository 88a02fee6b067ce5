//go:build invariants

package invariants

// Enabled reports whether expensive assertions are compiled in.
const Enabled = true
