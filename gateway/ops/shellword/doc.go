// Package shellword quotes names for the commands that are suggested to users.
package shellword
