// Package objects is the object store of tiered storage: four calls, which a bucket or a shared directory serves.
//
// store.go has the contract, and directory.go the directory. Package s3 has the bucket; only commands import it, so that nothing else
// links its client. A store makes one attempt per call: callers set the deadline, back off and retry.
package objects
