// Package order decides which messages of a group member may be handled now, and up to which offset a partition may
// be committed. It stands between the messages that a member has read and the application's handlers.
//
// Messages of the same partition and key are handed out one after the other, in the order of their offsets. An offset
// that may be committed is never past a message that was read and is not handled. A window bounds how far the other keys of
// a partition get ahead of a slow one, and thereby what is handled again after a restart.
//
// The package is a pure core without goroutines, clock or I/O. The client's group drives it under a lock:
//
//	q := order.New[Message](order.ByKey)
//	q.Assign(p)
//	q.Add(p, 1, func(int) (int64, []byte, Message) { return 7, key, m })
//	for e := q.Next(); e != nil; e = q.Next() {   // hand e.Value out
//	}
//	q.Done(e)                                     // its handler has returned
//	next, ok := q.Committable(p)                  // commit it, then call q.Committed(p, next)
package order
