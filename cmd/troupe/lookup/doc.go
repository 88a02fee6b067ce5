// Package lookup is `troupe lookup`: it prints the latest record of a key.
package lookup
