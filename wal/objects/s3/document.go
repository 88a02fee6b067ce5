package s3

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"io"
	"net/http"
	"strings"
)

// maxProlog bounds what precedes the root element. S3 sends white space there while a request takes long.
const maxProlog = 64 << 10

var errNoListing = errors.New("got another document, want a listing")

// checkSuccess examines a response with the status of a success. S3 can fail after it has sent that, and then has the error in the body.
// Such a response gets the status 500, as in AWS's SDKs. A range of an object is exempt, since it can begin within a record.
func checkSuccess(q *http.Request, r *http.Response) error {
	if r.StatusCode >= http.StatusMultipleChoices || r.Header.Get("Content-Range") != "" && !isListing(q) {
		return nil
	}
	switch root := peekRoot(r); {
	case root == "Error":
		r.StatusCode = http.StatusInternalServerError
		r.Header.Set("Content-Type", "application/xml")
	case isListing(q) && isS3Response(q, r) && (r.StatusCode != http.StatusOK || !strings.HasPrefix(root, "List")):
		return errNoListing // the client would take it for an empty one
	}
	return nil
}

// peekRoot returns the name of the root element of a body, or "" if that is no XML. The body can still be read from its start.
func peekRoot(r *http.Response) string {
	var seen bytes.Buffer
	start := bufio.NewReader(io.TeeReader(io.LimitReader(r.Body, maxProlog), &seen))
	r.Body = struct {
		io.Reader
		io.Closer
	}{io.MultiReader(&seen, r.Body), r.Body}
	if !skipToMarkup(start) {
		return ""
	}
	for document := xml.NewDecoder(start); ; {
		token, err := document.RawToken()
		if err != nil {
			return "" // the caller's reads get a failure of the connection again
		}
		if element, ok := token.(xml.StartElement); ok {
			return element.Name.Local
		}
	}
}

// skipToMarkup skips white space and a byte order mark, and reports whether markup follows. Unlike the decoder, it does not wait for more
// of an object than its first bytes.
func skipToMarkup(body *bufio.Reader) bool {
	for {
		next, err := body.Peek(1)
		if err != nil || strings.IndexByte(" \t\r\n\ufeff", next[0]) < 0 {
			return err == nil && next[0] == '<'
		}
		_, _ = body.Discard(1) // it is buffered
	}
}
