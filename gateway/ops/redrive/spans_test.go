package redrive

import "testing"

func TestABookmarkForgetsNoLetterThatItHasLeftAndFitsIntoItsMetadata(t *testing.T) {
	const end = 1 << 47
	mark := parseBookmark(end, "")
	mark.add(end + window - 1)
	var left []int64
	for n := range int64(3 * maxSpans) {
		left = append(left, end-1-n*n)
	}
	mark.left = mark.left.with(left)
	if got := len(mark.metadata()); got > 4096 {
		t.Errorf("got %d bytes, want at most 4096", got)
	}
	mark = parseBookmark(end, mark.metadata())
	for _, offset := range left {
		if with, without := mark.next(offset, true), mark.next(offset, false); with != offset || without != end {
			t.Fatalf("got %d with republishing and %d without, want %d and %d", with, without, offset, int64(end))
		}
	}
}
