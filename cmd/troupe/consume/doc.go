// Package consume is `troupe consume`: it prints records, alone or as a member of a group, and commits only what it has printed. Other
// commands print records in its formats (format.go).
package consume
