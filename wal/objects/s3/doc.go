// Package s3 is an objects.Store in an S3-compatible bucket.
//
// location.go parses the setting, and bucket.go makes the four calls with minio-go. That client takes any 200 for success, so
// transport.go rejects what is not an S3 response, and document.go finds an error in the body. checksum.go has the server verify each
// upload, and errors.go names the setting or permission that an error points to. The caller supplies the access key: the client's own
// providers, which fall back to a cloud's metadata service, are not used.
//
// The client replaces the hosts of AWS with those that its own table has for the region. aws.go finds out which one it calls.
//
// retry.go repeats every read, of an object or of a listing's page, that fails transiently or stays silent.
package s3
