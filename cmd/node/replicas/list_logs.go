package replicas

// listedLogs lists the logs of a store in the background, before they are needed. The disk is read block by block for
// that. With 100,000 partitions on a busy disk it takes seconds, in which the node can read the metadata log.
type listedLogs struct {
	logs    Logs
	listing chan listing
}

type listing struct {
	names []string
	err   error
}

// ListLogs begins to list the logs. The first list may lack those that are created before it is used.
func ListLogs(l Logs) Logs {
	r := listedLogs{l, make(chan listing, 1)}
	go func() {
		names, err := l.Logs()
		r.listing <- listing{names, err}
		close(r.listing)
	}()
	return r
}

// Logs returns what was listed to the first caller, and lists the logs again for later ones.
func (r listedLogs) Logs() ([]string, error) {
	if l, first := <-r.listing; first {
		return l.names, l.err
	}
	return r.logs.Logs()
}

func (r listedLogs) Remove(name string) error { return r.logs.Remove(name) }
