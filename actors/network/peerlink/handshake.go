package peerlink

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"strconv"

	"github.com/troupe/troupe/actors/msg"
)

// The handshake of a connection consists of notes. Their header is the same in all versions of the protocol, so that a
// refusal can always be read:
//
//	 0  4  magic "TRLK"
//	 4  2  protocol version of the sender, 1
//	 6  1  kind of the note
//	 7  1  zero
//	 8  4  length of the body
//	12  4  CRC-32C of bytes 0-11 and of the body
//	16     body: a greeting in JSON; for a question and its reply, the bytes of the request or the answer
//
// The dialing side sends one of these first:
//
//   - hello opens a lane. The answer is a welcome or a refusal. Frames in both directions follow the welcome.
//   - ask, followed by a question, sends a request (ask.go). The answer is a welcome and the reply.
//   - tunnel asks for a connection to another node (tunnel.go). The bytes of that connection follow the welcome.
//   - watch opens a watch (watch.go). The answer is a welcome, after which the connection is signed.
const noteHead = 16

const (
	noteMagic   = "TRLK"
	noteVersion = 1
)

type noteKind uint8

const (
	hello    noteKind = 1
	welcome  noteKind = 2
	refusal  noteKind = 3
	ask      noteKind = 4
	question noteKind = 5
	reply    noteKind = 6
	tunnel   noteKind = 7
	watch    noteKind = 8
)

const (
	maxGreeting = 64 << 10 // bytes
	maxQuestion = 16 << 20 // bytes, for a question and for a reply
)

// greeting identifies the sender of a note and the connection that it is about.
type greeting struct {
	Identity
	// To is the node that the greeting is for, msg.NoNode with a question.
	To msg.NodeID `json:"to"`
	// Lane and Session identify the connection. Both lanes of a link have the same session number, which the dialing
	// side increments.
	Lane    Lane   `json:"lane"`
	Session uint64 `json:"session"`
	// Refused is the reason of a refusal. Soon means that the reason is temporary and not worth an operator's
	// attention.
	Refused string `json:"refused,omitempty"`
	Soon    bool   `json:"soon,omitempty"`
	// Path, in the welcome to a lane, is the sender's pathOf, "" if the sender does not accept watches. Key is the
	// signature key of a watch.
	Path string `json:"path,omitempty"`
	Key  string `json:"key,omitempty"`
}

// appendNote appends a note with its header to b.
func appendNote(b []byte, k noteKind, body []byte) []byte {
	at := len(b)
	b = append(b, noteMagic...)
	b = binary.BigEndian.AppendUint16(b, noteVersion)
	b = append(b, byte(k), 0)
	b = binary.BigEndian.AppendUint32(b, uint32(len(body)))
	sum := crc32.Update(crc32.Checksum(b[at:], castagnoli), castagnoli, body)
	return append(binary.BigEndian.AppendUint32(b, sum), body...)
}

// appendGreeting appends a note with a greeting as its body to b.
func appendGreeting(b []byte, k noteKind, g greeting) []byte {
	// Marshalling a greeting can't fail.
	body, _ := json.Marshal(g)
	return appendNote(b, k, body)
}

// readNote reads a note with a body of at most most bytes.
func readNote(r io.Reader, limit int) (k noteKind, version uint16, body []byte, err error) {
	head := make([]byte, noteHead)
	if _, err := io.ReadFull(r, head); err != nil {
		return 0, 0, nil, err
	}
	if isProbe(head) {
		return 0, 0, nil, errProbe
	}
	if string(head[:4]) != noteMagic {
		return 0, 0, nil, fmt.Errorf("what is at the other end does not speak this protocol: it begins with %q", head[:4])
	}
	length := binary.BigEndian.Uint32(head[8:])
	if length > uint32(limit) {
		return 0, 0, nil, fmt.Errorf("it declares %d bytes, and %d are allowed", length, limit)
	}
	if body, err = readBody(r, int(length)); err != nil {
		return 0, 0, nil, err
	}
	if crc32.Update(crc32.Checksum(head[:12], castagnoli), castagnoli, body) != binary.BigEndian.Uint32(head[12:]) {
		return 0, 0, nil, errors.New("the checksum does not match")
	}
	return noteKind(head[6]), binary.BigEndian.Uint16(head[4:]), body, nil
}

// refusedError is a refusal received from the other side.
type refusedError struct{ greeting }

func (e *refusedError) Error() string {
	return fmt.Sprintf("node %d rejects it: %s", e.Node, e.Refused)
}

// readGreeting reads a greeting, which must be of one of the wanted kinds. A refusal is returned as a refusedError.
func readGreeting(r io.Reader, want ...noteKind) (noteKind, greeting, error) {
	g := greeting{Identity: Identity{Node: msg.NoNode}}
	k, version, body, err := readNote(r, maxGreeting)
	if err != nil {
		return 0, g, err
	}
	if k == refusal {
		if json.Unmarshal(body, &g) != nil {
			return 0, g, errors.New("it sent a rejection that this version can't decode")
		}
		return k, g, &refusedError{g}
	}
	if version != noteVersion {
		return k, g,
			fmt.Errorf("it speaks version %d of the link protocol, and this node speaks %d: run versions of troupe that are neighbours",
				version, noteVersion)
	}
	if err := json.Unmarshal(body, &g); err != nil {
		return k, g, fmt.Errorf("its greeting can't be read: %w", err)
	}
	for _, w := range want {
		if k == w {
			return k, g, g.check()
		}
	}
	return k, g, fmt.Errorf("it sent a note of kind %d, which has no place here", k)
}

func (g *greeting) check() error {
	if g.Node < 0 || g.Lane >= lanes {
		return fmt.Errorf("its greeting is of node %d and lane %d, which can't be", g.Node, g.Lane)
	}
	return nil
}

// address returns an endpoint in the form that net.Dial expects.
func address(e msg.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }
