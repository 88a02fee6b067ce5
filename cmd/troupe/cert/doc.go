// Package cert is `troupe cert`: it creates a CA, and certificates for nodes and clients. It needs no cluster.
package cert
