// Package linkapi holds the requests and responses of /admin/links, with which operators manage cluster links (docs/recover/links.md). The
// HTTP listener and the console pass them to a Manager, which gateway/mirror/link implements. No response contains credentials.
package linkapi
