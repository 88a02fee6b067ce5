// Package produce is `troupe produce`: it turns lines, files or JSON into records, appends them, and names the lines that have failed.
package produce
