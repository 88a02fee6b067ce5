// Package wording puts numbers and lists into the words of messages.
package wording
