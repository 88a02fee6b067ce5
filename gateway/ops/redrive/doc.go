// Package redrive sends the dead letters of a group back, for the administrative requests of gateway/http and for the console.
//
// It reads a share group's dead-letter topic, and has the records that its letters point to delivered again to this
// one group (share.Settlement.Reopen), so other consumers see no duplicates. A run takes as many requests as it needs, each of which
// returns the Plan for the next. It ends where the topic ended when it began, so a record that fails again is not sent in circles.
//
// What was sent is remembered as committed offsets of another group, which don't expire (bookmark.go). They are committed after the
// records are reopened. So a letter is sent twice only if a node fails in between, or if two nodes run for one group at the same time.
//
// Both logs may change. Letters that retention or compaction have removed, and those of aborted transactions, are passed over. An open
// transaction in the dead-letter topic is waited for. A record that its topic no longer has is reported as gone. So is one whose
// topic has another id than the letter says. On request the copies in such letters are published (republish.go), also by a later run.
//
// A consumer group can't get single records again. So for the letters of the SDK's DeadLetter, the copies are published (consumers.go), to
// their own topic or to one for retries. Each round first checks that no other group would get them twice, and that they would replace no
// newer state. A stream application's letters are never sent: its other steps have already counted their records.
package redrive
