// Package guides follows each page of docs/start and docs/build from the top, on a new cluster of three nodes, as a reader does. A page
// with Go examples is followed twice, over kafka:// and over nats://. The Go examples of the manual's other pages run here, too.
//
// A test may supply what a fragment leaves out, replace addresses and directories, and do what the page tells its reader to do. It changes
// nothing else. By its language, a block is treated like this:
//
//   - `sh` is run, and must succeed.
//   - `go` is run by one program, whose templates in testdata supply what the fragments leave out, and check their effects.
//   - `text` and `json` are the output of the block before them, with standard error for `sh`. See manual.MatchOutput.
//
// A block that needs more has a row in steps.go, and one that no test runs a row in unrun.go. Plan fails for any other block, and for a row
// without its block, so test/lint calls it. The package serves this repository's tests and is not part of the public API.
package guides
