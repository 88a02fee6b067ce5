// Package token is `troupe token`: it creates, lists, renews and ends delegation tokens.
package token
