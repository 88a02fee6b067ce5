// Package invariants asserts what the broker's own logic guarantees. A failed assertion panics with a *Failure. Package
// actors then logs the actor's state, and stops the actor for good.
//
// Cheap assertions are always on. Expensive ones are guarded by Enabled, and compile to nothing without the build tag
// invariants, which simulations and long tests set:
//
//	invariants.AtMost(c.applied, c.commit, "only committed entries are applied")
//	if invariants.Enabled {
//		c.producers.assertListed()
//	}
//
// An assertion is named by the sentence that must hold. One that holds allocates nothing. A failure contains that
// sentence and at most two integers, so it can't leak records or credentials.
//
// These are the rules for a new assertion:
//
//   - Only a bug in this release may trip it. What a client, a peer, a corrupt disk or stored data can cause is an error.
//   - It has no side effects, and the code after it does not depend on the panic: test/sim/mutants silences assertions to
//     show that the simulator's checkers find the same bugs.
//   - It needs the build tag if it takes more than constant time per request, or if it runs while committed entries are
//     applied. There, a wrong assertion would stop all replicas at the same entry.
//   - It runs on an actor's step. On any other goroutine, such as the syncer's, a panic ends the process.
package invariants
