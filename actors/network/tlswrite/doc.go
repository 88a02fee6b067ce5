// Package tlswrite is writev for TLS connections. crypto/tls makes a record of each piece that it gets, however small, and a system call
// of each record. This package joins pieces to full records, and passes several records to the socket at once.
//
// Nothing stays buffered after a call, so callers need no flush, and an idle connection holds no memory.
package tlswrite
