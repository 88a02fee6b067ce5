package input

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxTextFile is the maximum size of a file that is read as a whole, such as a settings file.
const maxTextFile = 64 << 20

// DecodedText is a stream without its byte-order mark. If that was one of UTF-16, its text is converted to UTF-8.
type DecodedText struct {
	io.Reader
	// isWide means that the mark is one of UTF-16 or UTF-32.
	isWide bool
}

// DecodeText reads the byte-order mark of a stream.
func DecodeText(in io.Reader) DecodedText {
	r := bufio.NewReader(in)
	var start []byte
	for n := 1; n <= 2; n++ {
		if start, _ = r.Peek(n); len(start) < n || start[n-1] == '\n' {
			return DecodedText{Reader: r} // BOMOverride would hold this line back until a third byte is typed
		}
	}
	start, _ = r.Peek(min(4, r.Buffered()))
	isWide := string(start[:2]) == "\xFF\xFE" || string(start[:2]) == "\xFE\xFF" || string(start) == "\x00\x00\xFE\xFF"
	return DecodedText{transform.NewReader(r, unicode.BOMOverride(transform.Nop)), isWide}
}

// Check returns an error if the decoder has replaced a part of a line by U+FFFD, or has found the zeros of UTF-32 in it.
func (t DecodedText) Check(line []byte) error {
	if t.isWide && bytes.ContainsAny(line, "\ufffd\x00") {
		return errors.New("it is not valid UTF-16, and its byte-order mark may be that of UTF-32; save it as UTF-8")
	}
	return nil
}

// ReadTextFile reads a text file in UTF-8, or in UTF-16 with a byte-order mark. Lines end in \n in the
// result. Errors don't quote the file, which may have passwords.
func ReadTextFile(name string) (string, error) { return readFile(name, ReadText) }

// ReadAnyTextFile is ReadTextFile without the check for valid UTF-8, for files whose comments may be in any encoding.
func ReadAnyTextFile(name string) (string, error) { return readFile(name, readAnyText) }

// ReadText is ReadTextFile for a stream, which errors call name.
func ReadText(name string, in io.Reader) (string, error) {
	text, err := readAnyText(name, in)
	if err != nil {
		return "", err
	}
	if err := CheckLines(text, 1); err != nil {
		return "", fmt.Errorf("%s, %w", name, err)
	}
	return text, nil
}

func readAnyText(name string, in io.Reader) (string, error) {
	t := DecodeText(in)
	all, err := io.ReadAll(io.LimitReader(t, maxTextFile+1))
	if err != nil {
		return "", fmt.Errorf("reading %s: %w", name, err)
	}
	if len(all) > maxTextFile {
		return "", fmt.Errorf("%s is larger than %d MiB, the maximum for such a file", name, maxTextFile>>20)
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(all))
	for n, line := range NumberedLines(text) {
		if err := t.Check([]byte(line)); err != nil {
			return "", fmt.Errorf("%s, line %d: %w", name, n, err)
		}
		if strings.ContainsRune(line, 0) {
			return "", fmt.Errorf("%s, line %d has zero bytes, as in UTF-16, but no byte-order mark; save it as UTF-8", name, n)
		}
	}
	return text, nil
}

// CheckLines returns an error if a line, from the one with this number on, is not valid UTF-8. Its encoding can't be
// guessed, as the same bytes are different letters in each code page.
func CheckLines(text string, from int) error {
	for n, line := range NumberedLines(text) {
		if n >= from && !utf8.ValidString(line) {
			return fmt.Errorf("line %d is not UTF-8, and the file has no byte-order mark that names its encoding; save it as UTF-8", n)
		}
	}
	return nil
}

// NumberedLines yields the lines of a text with their numbers, from 1.
func NumberedLines(text string) func(yield func(int, string) bool) {
	return func(yield func(int, string) bool) {
		n := 0
		for line := range strings.Lines(text) {
			n++
			if !yield(n, strings.TrimSuffix(line, "\n")) {
				return
			}
		}
	}
}

// ReadAnswer reads one line that the user types. It may consume later lines, too, unless in is a bufio.Reader.
func ReadAnswer(in io.Reader) string {
	line, _ := bufio.NewReader(in).ReadSlice('\n') // at most the buffer's 4 KiB; a decoder would read ahead
	return strings.TrimSpace(strings.TrimPrefix(string(line), "\ufeff"))
}
