// Package lookup dials other nodes by name, so that a slow or failing name server does not keep them apart.
//
// A dial between nodes has a deadline of a second or two, and a resolver waits five seconds for a dead server before it tries the
// next. So a lookup outlives the dial that began it, and the last addresses of each name are remembered. Every dial still looks its
// name up, and uses the result if that comes promptly: a node that has moved is found as soon as without this package.
//
// A member of a cluster keeps addresses even if a server denies that the name exists, as one does that has not loaded its records yet. An
// outdated address does no harm, since the handshake checks which node responds there. An empty node has nothing to check, and would join
// a stranger that has got the address. So it forgets addresses when a lookup fails, and confirms one before it joins there.
package lookup
