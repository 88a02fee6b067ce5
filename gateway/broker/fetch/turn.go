package fetch

import "github.com/troupe/troupe/actors/turnstile"

// One batch may wake thousands of HTTP requests, and each decodes and encodes it on a goroutine of its own. They take turns, so that
// the node still responds to its peers. The first turn is short, and needs no waiting: a reader of a few plain records passes the crowd.
const (
	firstTurnBytes, turnBytes = 16 << 10, 128 << 10
	// recordWork is what a record counts beside its bytes, and decoderWork what the buffers for a compressed batch count.
	recordWork, decoderWork = 128, 32 << 10
	// decodingTogether turns take a few tens of milliseconds.
	decodingTogether = 32
)

// decoding is shared by the nodes of a process, as its processors are.
var decoding = turnstile.New(decodingTogether)

// awaitFirstTurn is called before a reader gets a result, for which it will allocate buffers.
func awaitFirstTurn(r *Result) {
	switch work := r.Size() + recordWork*int(r.Status.Next-r.Status.Offset); {
	case work <= firstTurnBytes || !decoding.IsNeeded():
	case work <= turnBytes:
		decoding.Pass()
	default:
		decoding.Enter()
	}
}

// turn has the bytes that a reader may still decode before it lets others go on.
type turn struct{ left int }

// add is called before work on that many bytes.
func (t *turn) add(bytes int) {
	t.left -= bytes
	if t.left >= 0 {
		return
	}
	t.left = turnBytes
	if decoding.IsNeeded() {
		decoding.Pass()
	}
}
