package input

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// maxTextFile is the maximum size of a file that is read as a whole, such as a settings file.
const maxTextFile = 64 << 20

// marks are the byte-order marks. Those of UTF-32 come first, because one of them begins with a mark of UTF-16.
var marks = []struct {
	bytes    string
	encoding encoding.Encoding // nil: UTF-8
}{
	{"\xEF\xBB\xBF", nil},
	{"\xFF\xFE\x00\x00", utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)},
	{"\x00\x00\xFE\xFF", utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)},
	{"\xFF\xFE", unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)},
	{"\xFE\xFF", unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)},
}

// DecodedText is a stream without its byte-order mark. If it had one, its text is converted to UTF-8.
type DecodedText struct {
	io.Reader
	// recoded reports that the stream was in UTF-16 or UTF-32. Invalid characters were replaced by U+FFFD.
	recoded bool
}

// DecodeText reads the byte-order mark of a stream. It waits for no more bytes than it needs to know that there is
// none, so that text typed at a terminal arrives line by line.
func DecodeText(in io.Reader) DecodedText {
	r := bufio.NewReader(in)
	for _, m := range marks {
		if !beginsWith(r, m.bytes) {
			continue
		}
		_, _ = r.Discard(len(m.bytes)) // can't fail, as the bytes have been peeked
		if m.encoding == nil {
			break
		}
		return DecodedText{m.encoding.NewDecoder().Reader(r), true}
	}
	return DecodedText{r, false}
}

func beginsWith(r *bufio.Reader, mark string) bool {
	for i := range len(mark) {
		if b, err := r.Peek(i + 1); err != nil || b[i] != mark[i] {
			return false
		}
	}
	return true
}

// Check returns an error if the line contains characters that were invalid in the stream's encoding.
func (t DecodedText) Check(line []byte) error {
	if t.recoded && bytes.ContainsRune(line, utf8.RuneError) {
		return fmt.Errorf("%q has bytes that are not valid in the encoding of the text's byte-order mark; save it as UTF-8", line)
	}
	return nil
}

// ReadTextFile reads a text file in UTF-8, or in UTF-16 or UTF-32 with a byte-order mark. Lines end in \n in the
// result. Errors don't quote the file, which may have passwords.
func ReadTextFile(name string) (string, error) {
	f, err := openFile(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return ReadText(name, f)
}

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

// ReadAnyTextFile is ReadTextFile without the check for valid UTF-8, for files whose comments may be in any encoding.
func ReadAnyTextFile(name string) (string, error) {
	f, err := openFile(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return readAnyText(name, f)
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
		if t.recoded && strings.ContainsRune(line, utf8.RuneError) {
			return "", fmt.Errorf("%s, line %d has bytes that are not valid in the encoding of the file's mark; save it as UTF-8",
				name, n)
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
	line, _ := bufio.NewReader(DecodeText(in).Reader).ReadSlice('\n') // at most the buffer's 4 KiB
	return strings.TrimSpace(string(line))
}
