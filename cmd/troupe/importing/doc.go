// Package importing is `troupe import`: it connects to the source, and shows the progress and the report. gateway/mirror/importer copies.
package importing
