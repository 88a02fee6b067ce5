// Package releasetest makes a change of the public surface visible in a diff. Only tests import it.
//
// A golden file has one fact in each line, such as an exported function with its signature. A test finds the facts in the type-checked
// sources (Load), and compares them with the file (Golden). docs/CONTRIBUTING.md has the command that rewrites the files.
//
// # Strict records
//
// These records say what nodes send and store. Edit a line only if other nodes can't tell the difference, and say why in the commit.
//
//   - actors/remote/testdata/requests-COMMIT.jsonl has the last release's requests between actors, and their responses. A new request
//     fails until it is listed in unreleased.
//   - coordinator/metadata/testdata/records-COMMIT.txt has the metadata records. A new record fails until it is in exampleRecords.
//   - test/lint/testdata/wire.txt has the kinds of frames, the enumerations in requests, and the subjects on the bus. A new one fails
//     until its line is added.
//   - released_test.go, in the package that encodes them, has the bytes of handshakes, frames, calls between brokers, raft messages, file
//     transfers, announcements and joining. A new one needs an example there.
//   - test/stored has data directories, backups and restore points. A new format needs a directory that its release has written.
//
// # Make a release
//
// First check docs/reference/releases.md, and add the new links of alerts and messages to test/lint/testdata/links.txt. Run make compare,
// and fix or explain each figure that is WORSE.
//
// Remove -dev from the version in cmd/troupe/version, and commit. In the next commit, set the next version with -dev, and update the table
// of releases and the version in the chart's README.
//
// Before any other change, set LastRelease to the released commit in test/program/release.go, empty unreleased in
// actors/remote/released_test.go, and record the release's requests and metadata records:
//
//	go test ./actors/remote ./coordinator/metadata -run Released -release COMMIT
//
// When that passes, delete the previous requests-COMMIT.jsonl, since no node of that release joins a rolling upgrade any more. Keep every
// records-COMMIT.txt, since data directories hold these records.
//
// If the release stores something new, extend write in test/stored and its checks, and let the release's binary write the files:
//
//	go test -tags e2e ./test/stored -run TestDirectories -stored.writer /path/to/troupe -stored.dir testdata/COMMIT
//
// If its streams library stores something new, let its SDK write examples of that:
//
//	TROUPE_LONG=1 go test -tags e2e ./test/streams -run StoredState -streams.store
package releasetest
