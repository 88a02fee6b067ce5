// Package schemaflag has the flags with which commands find the schema registry, read a schema from a file, and encode records with a
// schema. It sends the cluster's credentials only to a registry that the user has chosen, or that belongs to the cluster (access.go).
package schemaflag
