// Package files tests each kind of file in a data directory against each way in which a disk or an operator spoils it, with real nodes.
// Clients must get the whole data, or an error. The test then follows the advice in the node's log, which must lose nothing more.
//
// The directories are written once (image_test.go), and copied for each cell of the table (files_test.go).
package files
