// Package storage is `troupe storage`: it checks, adopts and moves the object store, lists its restore points, and restores topics from
// them.
package storage
