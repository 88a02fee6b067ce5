// Package group is `troupe group`: it lists, describes, explains, configures, resets and deletes groups of all types. A queue is a share
// group, so `troupe queue` uses its View and its redrive command.
package group
