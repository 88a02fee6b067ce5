// Package headroom keeps the garbage collector from running all the time in a command whose live heap is small. By default it would run
// after every few megabytes, and mark the static data of all linked packages each time.
//
// Importing the package allows about 16 MiB of garbage between two collections, unless GOGC is set. A larger heap is collected as usual,
// when it has doubled. The package has no dependencies outside the standard library, so it is initialized before the libraries that
// allocate at their start, and a short command ends without any collection.
package headroom
