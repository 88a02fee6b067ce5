// Package lazyregexp has regular expressions that are compiled at their first use. It is for package-level variables: every command of the
// one binary initializes all of them, and uses few.
package lazyregexp
