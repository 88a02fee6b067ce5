// Package certificates loads the certificates of a node from PEM files or from PKCS #12 and JKS stores, and replaces them while the
// node runs. Stores are converted to PEM in memory (keystore.go), so that everything else knows one format.
//
// A Store holds a certificate, its key, and the authorities that sign the certificates of others. It rereads the files
// every few seconds. New connections use the new ones, and existing connections stay open. If the new files would fail
// the checks of a start, the Store keeps the old certificates, logs the reason, and reports it (Fault).
//
// Connections between nodes use mutual TLS (Nodes, CheckNode). Both sides require a certificate with the node role,
// which is the URI NodeRole or NodeRoleWithHost among its names. `troupe cert` gives it to the certificates of nodes only, so
// a client's certificate does not suffice to join a cluster. The names and addresses in a node's certificate are not compared
// with the address that was dialed: the role proves as much, and nodes stay reachable at new addresses and through relays.
//
// # Host names
//
// The host that is compared with the certificate of a NATS, WebSocket or HTTP listener is its bound address, or on all interfaces the first
// advertised Kafka host. A loopback address of these is not compared. The HTTP listener is not advertised, so it only reports a lost name.
package certificates
