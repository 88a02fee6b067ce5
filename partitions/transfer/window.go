package transfer

import "github.com/troupe/troupe/wal"

// pieceWindow is the pieces that a fetcher has requested and not received. Positions count the bytes of all files, in the order of the
// manifest.
type pieceWindow struct {
	inFlight int
	// end is the position after the last piece that was requested. file is the index of the file that has it, and fileStart that
	// file's position.
	end, fileStart int64
	file           int
	// rewound is set from a rewind until the next piece is accepted. Pieces that were requested earlier arrive in that time.
	rewound bool
}

// rewind forgets the requests, so that they begin anew after what has been received.
func (w *pieceWindow) rewind() { *w = pieceWindow{rewound: true} }

// accepted notes that the next piece has come.
func (w *pieceWindow) accepted() { w.inFlight, w.rewound = max(0, w.inFlight-1), false }

// next adds a piece of at most size bytes to the window, and returns it. count is 0 if everything has been requested.
func (w *pieceWindow) next(m *wal.Manifest, received, size int64) (file uint64, offset, count int64) {
	w.end = max(w.end, received)
	for w.file < len(m.Files) && w.end >= w.fileStart+m.Files[w.file].Bytes {
		w.fileStart += m.Files[w.file].Bytes
		w.file++
	}
	file, bytes := uint64(wal.StateFile), m.StateBytes
	if w.file < len(m.Files) {
		file, bytes = m.Files[w.file].First, m.Files[w.file].Bytes
	}
	offset = w.end - w.fileStart
	if count = min(size, bytes-offset); count > 0 {
		w.end += count
		w.inFlight++
	}
	return file, offset, count
}

// isAfter reports whether a piece comes after an offset in a file.
func (m PieceData) isAfter(file uint64, offset int64) bool {
	if m.File == file {
		return m.Offset > offset
	}
	return file != wal.StateFile && (m.File == wal.StateFile || m.File > file)
}
