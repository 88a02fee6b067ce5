package auth

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
)

// NewProviderClient returns a client for an OAuth or OIDC provider. Each of its responses has the limits of time and size that its keys
// have. The OIDC library alone would read any amount.
func NewProviderClient() *http.Client {
	return &http.Client{Timeout: keysTimeout, Transport: boundedTransport{}}
}

// boundedTransport limits the size of responses after decompression.
type boundedTransport struct{}

// RoundTrip implements http.RoundTripper.
func (boundedTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		return nil, err
	}
	body, err := readBounded(response.Body)
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// readBounded reads and closes a document of the provider.
func readBounded(source io.ReadCloser) ([]byte, error) {
	defer source.Close()
	text, err := io.ReadAll(io.LimitReader(source, maxKeysBytes+1))
	if len(text) > maxKeysBytes {
		return nil, fmt.Errorf("the document is larger than %d bytes", maxKeysBytes)
	}
	return text, err
}
