// Package points is the format of restore points. A point is a fork of every partition, kept in the cluster's object store:
//
//	points/ID ──▶ root ──▶ a manifest for each partition ──▶ objects
//	              the metadata
//
// The declaration under points/ is written last and deleted first, so a point that is listed is complete. All else has a key of package
// remote, and is shared with other points and with tiered topics. Keys are relative to the storage id, as in objects.Bound.
//
// Package collector takes and expires points. This package must not decide either.
//
// # Format
//
// The root has the key 00000000000000000000000000000000/0/0-TIME-RANDOM.0, and holds the metadata, and each partition's offsets, open
// transactions and manifest. Declarations and roots are JSON between their key and a trailer with the format's version and a checksum. A
// root lacks the cluster's secret, delegation tokens, sensitive configs, and the credentials of links and in URLs, but has the hashes of
// passwords.
package points
