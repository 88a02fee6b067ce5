// Package user is `troupe user`: it lists, adds, imports and removes SCRAM users, and changes their passwords.
package user
