// Package acl is `troupe acl`: it lists, adds, removes and tests ACLs, and changes whether they are enforced.
package acl
