// Package bounds is `troupe bounds`: it lists, sets and removes the bounds on topics with a prefix.
package bounds
