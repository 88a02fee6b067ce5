package serve

import "runtime"

// syncing is added to GOMAXPROCS, which is the number of processors that the node may use, with the limit of its
// container taken into account. A goroutine that syncs a file occupies one of Go's processors until the sync ends, or
// until the runtime notices. So with GOMAXPROCS=2 a node with two syncs in progress stalls. On a machine with two
// cores, shared by three nodes, adding two reduced the median latency of a single record from 4.1 to 3.2 ms (ten
// pairs of runs on a busy machine).
const syncing = 2

// makeRoomForSyncs raises GOMAXPROCS, unless the environment sets it.
func makeRoomForSyncs(lookup func(string) (string, bool)) {
	if _, set := lookup("GOMAXPROCS"); !set {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + syncing)
	}
}
