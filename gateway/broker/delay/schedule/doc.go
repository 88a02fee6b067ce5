// Package schedule decides which records of a staging partition are delivered next. It is a pure state machine that knows records only by
// their due time, offset and size. Its caller reads the log, and commits each round together with its cursor:
//
//	s := schedule.New(cursor, logStart, end, capacity)
//	if scan, ok := s.Tail(end); ok {   // and the same for s.Refill()
//		for each record from scan.From to scan.To: s.Add(scan, entry)
//		s.Scanned(scan, next)
//	}
//	entries, cursor := s.Take(now, fits)
//
// Records are taken in the order of their positions (due.Position), so that a cursor of constant size describes all that were taken. The
// exception is a late record: one that is read when the cursor has passed its position. Late records are taken first, in the order of
// their offsets, and the cursor's End moves over them.
//
// Only the nearest records are kept in memory, up to the capacity. The others are left out, and the log is read again for them before
// they are needed (refill).
//
// A record that the target rejects puts a hold on its key (hold.go). The records of that key are then taken without being delivered, and
// need no memory: the hold remembers where the cursor was. Release returns a schedule that goes on from there, until it has caught up.
package schedule
