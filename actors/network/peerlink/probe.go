package peerlink

import (
	"bytes"
	"errors"
)

// ProbePath is the path of the HTTP requests with which a node finds out what listens at a voter's address. A peer listener rejects them
// like any other HTTP request, but logs nothing. With a method of three letters, the path fits into the head of a note.
const ProbePath = "/troupe"

var errProbe = errors.New("this is the peer listener of a node")

func isProbe(head []byte) bool { return bytes.HasPrefix(head[len("GET"):], []byte(" "+ProbePath+" ")) }
