// Package adminapi has the bodies of the requests below /admin, and the client for them. gateway/http serves them. The bodies that
// belong to a feature are in its package: explain, redrive and linkapi.
package adminapi
