// Package disks keeps a node's disks from filling up, by what the node can do alone: it drops uploaded files and compacts logs early
// (space.go), and moves replicas between its disks (balance.go). partitions/directories measures the space, and does the moving.
// A disk is also full if it has no inode left (inodes.go).
package disks
