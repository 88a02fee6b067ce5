// Package immutable has the map of the metadata image and of what is derived from it. Its versions share what they have in common, so a
// change, and finding the changes between two versions, cost the logarithm of its size. Readers of a version need no lock.
package immutable
