package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/encrypt"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// Location says where a bucket is. It has no secrets.
type Location struct {
	Endpoint *url.URL
	Region   string
	Bucket   string
	// Prefix is empty, or ends with a slash.
	Prefix string
	// Role is set if the access key is to be that of a cloud role.
	Role bool

	addressing minio.BucketLookupType
	// encryption is nil for the bucket's default.
	encryption encrypt.ServerSide
}

// ParseLocation parses s3://BUCKET[/PREFIX][?NAME=VALUE&…], with the names in parameters. AWS's variables supply the defaults of
// endpoint and region. Errors repeat no part of the text, in which a user may have put a key.
func ParseLocation(text string, getenv func(string) string) (Location, error) {
	if strings.Contains(text, "@") {
		return Location{}, errors.New("got credentials in the URL, want them in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "s3" || u.Port() != "" || u.Fragment != "" {
		return Location{}, errors.New("want s3://BUCKET/PREFIX, followed by ?endpoint=URL for a server other than AWS")
	}
	if err := s3utils.CheckValidBucketName(u.Host); err != nil {
		return Location{}, fmt.Errorf("invalid bucket: %w", err)
	}
	query, err := parseParameters(u.RawQuery)
	if err != nil {
		return Location{}, err
	}
	l := Location{Bucket: u.Host, Role: query.Get("credentials") == "role"}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		if !fs.ValidPath(prefix) || prefix == "." {
			return Location{}, errors.New("invalid prefix: want names that are separated by single slashes")
		}
		l.Prefix = prefix + "/"
	}
	region := cmp.Or(query.Get("region"), getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"))
	endpoint := cmp.Or(query.Get("endpoint"), getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"))
	if region == "" && endpoint == "" {
		return Location{}, errors.New("add ?region=REGION for AWS, or ?endpoint=URL for another server")
	}
	l.Endpoint, err = parseEndpoint(cmp.Or(endpoint, "https://s3."+region+".amazonaws.com"))
	if err == nil {
		l.Region = cmp.Or(region, regionOf(l.Endpoint), "us-east-1")
		l.addressing, err = parseAddressing(query.Get("addressing"), l.Endpoint)
	}
	if err == nil {
		l.encryption, err = parseEncryption(query.Get("sse"), query.Get("sse-kms-key-id"))
	}
	return l, err
}

func parseAddressing(style string, endpoint *url.URL) (minio.BucketLookupType, error) {
	switch {
	case style == "":
		return minio.BucketLookupAuto, nil
	case style == "path":
		return minio.BucketLookupPath, nil
	case net.ParseIP(endpoint.Hostname()) != nil:
		return 0, errors.New("addressing=virtual needs an endpoint with a host name, and not an IP address")
	}
	return minio.BucketLookupDNS, nil
}

func parseEncryption(method, key string) (encrypt.ServerSide, error) {
	switch {
	case method == "aws:kms":
		return encrypt.NewSSEKMS(key, nil)
	case key != "":
		return nil, errors.New("sse-kms-key-id needs sse=aws:kms")
	case method == "AES256":
		return encrypt.NewSSE(), nil
	}
	return nil, nil
}

// parameters has the valid values of each parameter.
var parameters = map[string]*regexp.Regexp{
	"endpoint":       regexp.MustCompile(`.`),
	"region":         regexp.MustCompile(`.`),
	"credentials":    regexp.MustCompile(`^(keys|role)$`),
	"addressing":     regexp.MustCompile(`^(path|virtual)$`),
	"sse":            regexp.MustCompile(`^(AES256|aws:kms)$`),
	"sse-kms-key-id": regexp.MustCompile(`^[[:graph:]]+$`),
}

func parseParameters(text string) (url.Values, error) {
	invalid := errors.New("invalid parameters: want only endpoint=URL, region=REGION, credentials=keys|role, addressing=path|virtual, " +
		"sse=AES256|aws:kms and sse-kms-key-id=KEY, each once")
	query, err := url.ParseQuery(text)
	if err != nil {
		return nil, invalid
	}
	for name, values := range query {
		if valid, known := parameters[name]; !known || len(values) > 1 || !valid.MatchString(values[0]) {
			return nil, invalid
		}
	}
	return query, nil
}

func parseEndpoint(text string) (*url.URL, error) {
	text = strings.TrimSuffix(text, "/")
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || text != "http://"+u.Host && text != "https://"+u.Host {
		return nil, errors.New("invalid endpoint: want https://HOST[:PORT] or http://HOST[:PORT]")
	}
	return u, nil
}
