package s3

import (
	"context"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// regionName does not match the other words that the client takes for regions, such as that in s3-accelerate.amazonaws.com.
var regionName = regexp.MustCompile(`^[a-z]{2,4}(-[a-z]+)+-\d+$`)

// regionOf returns the region that an endpoint of AWS names, or "".
func regionOf(endpoint *url.URL) string {
	return regionName.FindString(s3utils.GetRegionFromURL(*endpoint))
}

// calledEndpoint returns where the client sends its requests, without sending one. It fails for a region that the client's table lacks,
// whose requests would go to us-east-1.
func calledEndpoint(at Location, t transport) (string, error) {
	if !s3utils.IsAmazonEndpoint(*at.Endpoint) {
		return at.Endpoint.String(), nil
	}
	at.addressing = minio.BucketLookupPath
	client, err := newClient(at, func(context.Context) (Key, error) { return Key{ID: "none", Secret: "none"}, nil }, t)
	if err != nil {
		return "", err
	}
	// Only a presigned URL reveals the table. With the name of a directory bucket, the client would request a session for it.
	u, err := client.PresignedGetObject(context.Background(), "bucket", "key", time.Minute, nil)
	if err != nil {
		return "", err
	}
	if u.Hostname() != at.Endpoint.Hostname() && !strings.Contains(u.Host, "."+at.Region+".") {
		return "", fmt.Errorf("this release knows no endpoint of AWS for the region %.40q: correct the region, or for a new one, upgrade "+
			"Troupe or give a FIPS or PrivateLink endpoint", at.Region)
	}
	return u.Scheme + "://" + u.Host, nil
}
