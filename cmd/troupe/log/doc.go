// Package log is `troupe log`: it shows, verifies and repairs the files of logs.
package log
