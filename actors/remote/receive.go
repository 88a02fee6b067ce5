package remote

import (
	"encoding/json"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
)

// replyBody is the body of an answer, encoded as JSON.
type replyBody struct {
	// Fault is the error of the request; Answer is empty then.
	Fault *wireError `json:"fault,omitempty"`
	// Applied is the value of msg.Completion.Applied.
	Applied int64 `json:"applied,omitempty"`
	// Warning is the value of msg.Completion.Warning.
	Warning string `json:"warning,omitempty"`
	// Answer is the encoded answer, whose type depends on the request.
	Answer json.RawMessage `json:"answer,omitempty"`
}

// receive handles a frame from another node.
func (mr *Messenger) receive(from msg.NodeID, data []byte) {
	fr, err := decodeFrame(data)
	if err != nil {
		mr.log.Debug().Err(err).Int32("from", from).Msg("a frame for an actor that this node can't read")
		return
	}
	if fr.kind == frameRequest {
		mr.handleRequest(from, fr)
		return
	}
	mr.handleAnswer(from, fr)
}

// handleRequest posts a request to the actor that it is for.
func (mr *Messenger) handleRequest(from msg.NodeID, in frame) {
	kind, q, err := mr.codecs.decodeRequest(in)
	if err != nil {
		mr.sendAnswer(from, in, replyBody{Fault: toWireError(err)})
		return
	}
	q.Slot().Done = func(err error) { mr.sendAnswer(from, in, kind.encodeReply(q, err)) }
	if err := mr.system.Local(in.actor).Post(q); err != nil {
		err = msg.NotTakenf("actor %s of node %d did not take the %s: %v", in.actor, mr.node, kind.name, err)
		mr.sendAnswer(from, in, replyBody{Fault: toWireError(err)})
	}
}

// sendAnswer sends the reply to a request. If it can't be sent, because it is too large or the connection was lost, an error
// is sent instead. If that fails too, the request times out on the node that sent it.
func (mr *Messenger) sendAnswer(to msg.NodeID, in frame, r replyBody) {
	body, err := json.Marshal(r)
	if err != nil {
		mr.log.Error().Err(err).Str("request", in.name).Msg("a response could not be encoded")
		return
	}
	if mr.sendReply(to, in, body) {
		return
	}
	mr.limited.Warn("there is no way to send a response", fmt.Sprint("node ", to), in.name).
		Int32("to", to).Str("request", in.name).Int("bytes", len(body)).Send()
	refusal := undeliverable(mr.node, in.name, len(body))
	if body, err = json.Marshal(replyBody{Fault: toWireError(refusal)}); err == nil {
		mr.sendReply(to, in, body)
	}
}

// alwaysFits is a size in bytes up to which every link takes an answer.
const alwaysFits = 1 << 20

// undeliverable returns the error that takes the place of an answer which could not be sent.
func undeliverable(node msg.NodeID, request string, size int) error {
	if size <= alwaysFits { // so there was no connection, and there is one again
		return msg.NotAnsweredf("node %d has carried out the %s, but lost its connection before it could respond; send it again", node,
			request)
	}
	return msg.Failedf("node %d has carried out the %s, but could not send its response of %d bytes; request less at a time, or ask "+
		"that node",
		node, request, size)
}

// sendReply sends an encoded reply to a request, and reports whether a frame was sent.
func (mr *Messenger) sendReply(to msg.NodeID, in frame, body []byte) bool {
	fr := frame{kind: frameAnswer, epoch: in.epoch, id: in.id, body: body}
	return mr.sendFrame(to, fr.encode())
}

// handleAnswer completes the request that an answer belongs to, unless the request has timed out.
func (mr *Messenger) handleAnswer(from msg.NodeID, fr frame) {
	if fr.epoch != mr.epoch {
		return
	}
	if w := mr.pending.take(fr.id, from); w != nil {
		mr.complete(w, w.setAnswer(fr.body))
	}
}

// setAnswer decodes a reply into the request's answer fields, and returns the error of the request as a whole.
func (w *pendingRequest) setAnswer(body []byte) error {
	var r replyBody
	err := json.Unmarshal(body, &r)
	if err == nil && r.Fault != nil {
		return r.Fault.err()
	}
	if err == nil {
		w.request.Slot().Applied, w.request.Slot().Warning = r.Applied, r.Warning
		err = w.codec.setAnswer(w.request, r.Answer)
	}
	if err != nil {
		return msg.Failedf("node %d has carried out the %s, but its response can't be read: %v", w.node, w.codec.name,
			err)
	}
	return nil
}

// encodeReply builds the reply to a request that the actor has answered.
func (k *codec) encodeReply(q request, err error) replyBody {
	r := replyBody{Fault: toWireError(err), Applied: q.Slot().Applied, Warning: q.Slot().Warning}
	if err != nil {
		return r
	}
	if r.Answer, err = json.Marshal(k.answer(q)); err != nil {
		r.Fault = toWireError(fmt.Errorf("encoding the response to a %s: %w", k.name, err))
	}
	return r
}
