// Package spellings maps the commands and flags of rpk, kcat and Kafka's scripts to ours, by tables. A spelling that can't be translated
// fails with an error that names what to use.
package spellings
