package peerlink

import "sync"

// queue holds the frames to be sent on one lane, bounded in bytes. Pings and pongs have one slot each, ahead of all
// frames: a full queue does not block them, and a newer one replaces the one in the slot.
type queue struct {
	// wake holds a token if there may be something to send.
	wake  chan struct{}
	limit int

	mu     sync.Mutex
	frames []frame
	// bytes is the total cost of frames and of the frames that the writer has taken and not written yet.
	bytes int
	// ping and pong are the numbers to send, 0 for none.
	ping, pong uint64
}

func newQueue(limit int) *queue { return &queue{wake: make(chan struct{}, 1), limit: limit} }

// put adds a frame, or returns false if the queue is full. The caller must make sure that it is written (stream.send).
// An empty queue accepts a frame of any size, which would otherwise never be sent.
func (q *queue) put(f frame) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.bytes > 0 && q.bytes+f.cost() > q.limit {
		return false
	}
	q.bytes += f.cost()
	q.frames = append(q.frames, f)
	return true
}

// setControl puts a ping or pong into its slot and wakes the writer.
func (q *queue) setControl(k Kind, number uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if k == ping {
		q.ping = number
	} else {
		q.pong = number
	}
	q.signal()
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take returns the queued frames and makes empty the new queue.
func (q *queue) take(empty []frame) []frame {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.frames
	q.frames = empty
	return taken
}

// takeControl returns the ping and pong numbers to send, and clears the slots.
func (q *queue) takeControl() (pingNumber, pongNumber uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	pingNumber, pongNumber = q.ping, q.pong
	q.ping, q.pong = 0, 0
	return pingNumber, pongNumber
}

// release releases the queue space of frames that have been written.
func (q *queue) release(cost int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.bytes -= cost
}

func (q *queue) queuedBytes() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.bytes
}
