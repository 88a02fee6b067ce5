package protocol

// MaxPayload is the maximum size of a message, headers included, that the node's NATS server accepts.
const MaxPayload = 1 << 20
