// Package collector deletes the objects of tiered storage that nothing refers to: those beyond retention, of failed uploads and of
// deleted topics, and replaced manifests. Nothing else deletes objects. It works on the node that leads the metadata log, and also
// takes restore points there.
//
// # A round
//
//  1. List the objects. Whatever is written later is no candidate.
//  2. Every partition's leader reports, under its lease, its manifest and its upload in flight.
//  3. Commit the mark. The controller rejects it if a partition was created meanwhile, which then reports too. From now on it rejects
//     the forks that were prepared before, so nothing that the reports omit can become live again.
//  4. Expire restore points. Read the manifests of the other points and of the reports. What was listed, and is neither in one nor
//     in flight, is garbage. What was not listed may be lost (losses.go).
//  5. Check the claims, and delete what was garbage in the previous round, too.
//
// The next round begins a grace period later, by monotonic clocks. A new controller takes over the last result, and waits for the rest
// of its period (handover.go). Since garbage stays garbage, the late DELETE of a deposed controller is harmless.
//
// # Claims
//
// A copy of the cluster has the same ids and terms, and would take the original's objects for garbage. So the collector commits a random
// token, puts it below claims/, and lists the claims: when it takes over, several times per grace period, after a single node's uploads,
// and before it deletes. A token that the metadata lacks suspends deletion. So do a listing without the new token, and an upload with a
// term or an offset that its partition has not reached (snapshots.go). The controller suspends it if a log was rolled back, or if all
// nodes have new addresses (collector.go and copies.go in package controller). Claims continue meanwhile, so that the other cluster stays
// suspended. An operator's adoption removes the other's claims, and discards what was found to be garbage.
//
// Each change of msg.CollectorState names the version that it replaces. A deposed collector therefore changes nothing.
//
// # A restore point
//
//  1. Transaction coordinators hold their commits (coordinator/txn/hold.go), while each node pins the logs that it leads (pinned.go).
//  2. The nodes upload what the last point lacks (partitions/upload/point.go).
//  3. Write the root (package points), commit it as Declaring, declare it in the store, and commit it as Point.
//
// A point is taken between two rounds, or while one only reads, and the mark of another collector fails it. So nothing that it writes or
// shares can be taken for garbage before it is declared. From then on it is live until its declaration is deleted, whichever cluster has
// written that. Points continue while deletion is suspended, and none expires.
//
// Reading order: steps.go has the effects; core.go chooses the next one, from claims.go or round.go; listing.go is a round's memory.
// schedule.go begins and expires points, and taking.go has their steps. actor.go, perform.go and perform_points.go carry steps out.
// test/brokersim has a mutant for each rule.
package collector
