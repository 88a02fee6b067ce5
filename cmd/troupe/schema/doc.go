// Package schema is `troupe schema`: it lists, registers, checks and deletes schemas. How commands reach the registry is in schemaflag.
package schema
