// Package settingsfile reads the file of `troupe serve --config`, in YAML or as Kafka's server.properties, and returns the texts that
// the flags would have been given. Values stay as they were typed, and errors don't quote the file, which may have passwords.
//
// cmd/troupe/serve combines the result with flags and the environment, and its tests cover both.
package settingsfile
