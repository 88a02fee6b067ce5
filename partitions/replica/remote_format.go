package replica

import (
	"encoding/binary"
	"errors"

	"github.com/troupe/troupe/actors/msg"
)

// A msg.RemoteLog is stored in entries, in saved states and in the journal as
//
//	 4  length of the manifest's key, and the key
//	72  the fields that remoteNumbers lists, 8 each
//	 1  1 if it is detached, else 0
//	 4  number of epochs, each: epoch 4, first offset 8
//	 4  number of aborted transactions, each: producer id 8, first offset 8, last offset 8
//
// An entry of wal.KindRemote has the log start, 8 bytes, before that. All integers are big-endian.

func remoteNumbers(r *msg.RemoteLog) []*int64 {
	return []*int64{&r.ManifestSize, &r.Start, &r.End, &r.Bytes, &r.OldestBytes, &r.OldestEnd, &r.OldestTime, &r.NewestTime, &r.IDsEnd}
}

func appendRemote(p []byte, r *msg.RemoteLog) []byte {
	p = append(binary.BigEndian.AppendUint32(p, uint32(len(r.Manifest))), r.Manifest...)
	for _, n := range remoteNumbers(r) {
		p = binary.BigEndian.AppendUint64(p, uint64(*n))
	}
	for _, v := range []any{r.Detached, uint32(len(r.Epochs)), r.Epochs, uint32(len(r.Aborted)), r.Aborted} {
		p, _ = binary.Append(p, binary.BigEndian, v) // fails only for types without a fixed size
	}
	return p
}

func (d *decoder) remote() (r msg.RemoteLog) {
	r.Manifest = string(d.take(int(d.u32())))
	for _, n := range remoteNumbers(&r) {
		*n = int64(d.u64())
	}
	r.Detached = d.u8() != 0
	for n := d.u32(); n > 0 && d.rest != nil; n-- {
		r.Epochs = append(r.Epochs, msg.EpochStart{Epoch: int32(d.u32()), Offset: int64(d.u64())})
	}
	for n := d.u32(); n > 0 && d.rest != nil; n-- {
		r.Aborted = append(r.Aborted,
			msg.AbortedTransaction{ProducerID: int64(d.u64()), FirstOffset: int64(d.u64()), LastOffset: int64(d.u64())})
	}
	return r
}

// decodeRemoteEntry reads the payload of a frame of wal.KindRemote.
func decodeRemoteEntry(p []byte) (logStart int64, r msg.RemoteLog, err error) {
	d := decoder{p}
	logStart, r = int64(d.u64()), d.remote()
	if d.rest == nil || len(d.rest) > 0 {
		return 0, msg.RemoteLog{}, errors.New("the entry of a manifest is too short or too long")
	}
	return logStart, r, nil
}
