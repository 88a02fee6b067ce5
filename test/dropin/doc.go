// Package dropin tests the binary under the names of Kafka's scripts: nodes that have only Kafka's variables, the client scripts against
// transcripts of the output and the effects of Kafka's, and in the long set the files of the drop-in image, in namespaces.
package dropin
