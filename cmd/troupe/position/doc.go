// Package position parses a position in a partition as flags such as --from and --to take it: the start, the end, an offset or a time.
package position
