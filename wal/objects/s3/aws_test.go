package s3

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"
)

// recorder keeps the last request, and rejects it.
type recorder struct{ last *http.Request }

func (r *recorder) RoundTrip(q *http.Request) (*http.Response, error) {
	r.last = q
	return &http.Response{StatusCode: http.StatusTeapot, Header: http.Header{"Content-Type": {"application/xml"}}, Body: http.NoBody}, nil
}

// recordedBucket returns a bucket that never looks up a name or connects.
func recordedBucket(t *testing.T, parameters, variable string) (*Bucket, *recorder, error) {
	at, err := ParseLocation("s3://events?"+parameters, func(name string) string { return map[string]string{"AWS_REGION": variable}[name] })
	if err != nil {
		t.Fatal(err)
	}
	r := &recorder{}
	next := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("the request has missed the recorder")
	}}
	next.RegisterProtocol("https", r)
	b, err := newOver(transport{next}, at, func(context.Context) (Key, error) { return Key{ID: "id", Secret: "secret"}, nil })
	if r.last != nil {
		t.Errorf("%s: got a request to %s, want none before the first call", parameters, r.last.URL)
	}
	return b, r, err
}

func TestRequestsGoToTheConfiguredEndpointOfAWS(t *testing.T) {
	const link = "bucket.vpce-1a-2b.s3.eu-future-9.vpce.amazonaws.com"
	for _, c := range []struct{ endpoint, region, variable, wantHost, wantRegion string }{
		{"", "eu-west-1", "", "s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"", "cn-north-1", "", "s3.cn-north-1.amazonaws.com.cn", "cn-north-1"},
		{"s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1", "", "s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.dualstack.us-gov-west-1.amazonaws.com", "", "", "s3.dualstack.us-gov-west-1.amazonaws.com", "us-gov-west-1"},
		{"s3.eu-west-1.amazonaws.com", "", "", "s3.eu-west-1.amazonaws.com", "eu-west-1"},
		{"s3.eu-west-1.amazonaws.com", "us-west-2", "", "s3.us-west-2.amazonaws.com", "us-west-2"},
		{"s3.eu-west-1.amazonaws.com", "", "us-west-2", "s3.us-west-2.amazonaws.com", "us-west-2"},
		{"s3.amazonaws.com", "", "", "s3.us-east-1.amazonaws.com", "us-east-1"},
		{"s3-accelerate.amazonaws.com", "", "", "s3.us-east-1.amazonaws.com", "us-east-1"},
		{"s3-fips.us-future-9.amazonaws.com", "", "", "s3-fips.us-future-9.amazonaws.com", "us-future-9"},
		{link, "", "", link, "eu-future-9"},
		{"dualstack.store.invalid", "eu-future-9", "", "dualstack.store.invalid", "eu-future-9"},
	} {
		parameters := "addressing=virtual"
		if c.endpoint != "" {
			parameters += "&endpoint=https://" + c.endpoint
		}
		if c.region != "" {
			parameters += "&region=" + c.region
		}
		b, r, err := recordedBucket(t, parameters, c.variable)
		if err != nil {
			t.Fatalf("%+v: got %v, want a bucket", c, err)
		}
		expectText(t, b.Delete(t.Context(), "x"), "check the server at https://"+c.wantHost)
		host, signature := r.last.URL.Host, r.last.Header.Get("Authorization")
		if host != "events."+c.wantHost || !strings.Contains(signature, "/"+c.wantRegion+"/s3/") {
			t.Errorf("got a request to %s with %q, want %+v", host, signature, c)
		}
	}
}

func TestRegionWithoutAKnownEndpointIsRejectedByName(t *testing.T) {
	for _, parameters := range []string{"region=eu-future-9", "endpoint=https://s3.eu-future-9.amazonaws.com",
		"endpoint=https://s3.dualstack.eu-west-1.amazonaws.com&region=eu-future-9"} {
		_, _, err := recordedBucket(t, parameters, "")
		expectText(t, err, `no endpoint of AWS for the region "eu-future-9"`)
	}
}
