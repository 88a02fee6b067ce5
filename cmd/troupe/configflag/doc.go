// Package configflag has the flags that set Kafka's configs, such as --set KEY=VALUE. It converts their units, and asks for a confirmation
// before a change that would delete records.
package configflag
