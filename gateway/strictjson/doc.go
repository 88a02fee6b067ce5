// Package strictjson decodes the JSON that users write: bodies of HTTP requests, payloads of NATS requests, and the input of commands.
// encoding/json does the decoding. Then the text is compared with the type, to find what encoding/json has dropped or replaced.
//
//	decode.go  the ways to decode, which differ in what they tolerate
//	check.go   the comparison
//	text.go    what is valid text
package strictjson
