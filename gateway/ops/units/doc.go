// Package units parses the durations and sizes that people type, such as 2d and 1GiB, for the command line and the console.
package units
