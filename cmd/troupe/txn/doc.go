// Package txn is `troupe txn`: it lists, describes, explains and aborts transactions. Unlike most commands it also decides something:
// orphans.go says which transactions are safe to abort.
package txn
