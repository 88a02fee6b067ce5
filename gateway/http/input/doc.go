// Package input reads the JSON bodies and the query parameters of HTTP requests, so that no part of one is lost or converted without
// notice.
//
// A name that a request does not take is an error where ignoring it would give a wrong result, as for a misspelling. Otherwise the
// response gets a Warning header, because clients of other servers send such names.
//
//	decode.go  decodes a body with gateway/strictjson
//	query.go   checks the parameters of a URL
//	warn.go    warnings
package input
