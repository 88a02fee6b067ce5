// Package input reads what people give to commands: text in files and on standard input, Java's properties, paths, lists and
// misspelt names.
//
// All text from files and from standard input goes through text.go. A byte-order mark of UTF-8 or UTF-16 names the encoding, and
// is removed. Without one, the bytes are returned unchanged, and callers that need UTF-8 check for it.
package input
