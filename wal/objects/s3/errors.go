package s3

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"

	"github.com/troupe/troupe/wal/objects"
)

var permissions = [objects.Operations]string{
	objects.Put: "s3:PutObject", objects.Get: "s3:GetObject and s3:ListBucket",
	objects.List: "s3:ListBucket", objects.Delete: "s3:DeleteObject",
}

// explain adds what was done, and what to check. It drops the server's message, which can quote the request with its credentials.
func (b *Bucket) explain(op objects.Operation, key string, err error) error {
	var unreachable *url.Error
	switch r := minio.ToErrorResponse(err); {
	case err == nil:
		return nil
	case r.Code == minio.NoSuchKey:
		err = objects.ErrNotFound
	case r.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		err = objects.ErrShort
	case r.StatusCode != 0:
		err = fmt.Errorf("got status %d, %.60q: %s", r.StatusCode, r.Code, b.advice(op, r))
	case errors.As(err, &unreachable):
		err = fmt.Errorf("%w: check the endpoint %s", unreachable.Err, b.at.Endpoint)
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", op, b.at.Bucket, b.at.Prefix, key, err)
}

func (b *Bucket) advice(op objects.Operation, r minio.ErrorResponse) string {
	switch r.Code {
	case "InvalidAccessKeyId":
		return "the server does not know the access key: check AWS_ACCESS_KEY_ID"
	case "SignatureDoesNotMatch":
		return "the secret is not that of the access key: check AWS_SECRET_ACCESS_KEY"
	case "ExpiredToken", "InvalidToken", "InvalidTokenId":
		return "the session token is invalid or has expired: check AWS_SESSION_TOKEN, or use credentials=role"
	case "AccessDenied":
		return "the access key needs " + permissions[op]
	case "NoSuchBucket":
		return "create the bucket, or correct its name"
	case "RequestTimeTooSkewed":
		return "correct this machine's clock"
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "InvalidRegion":
		return fmt.Sprintf("check the region: the setting has %q, and the server names %.40q", b.at.Region, r.Region)
	case "InvalidObjectState":
		return "the object was archived: restore it, and remove the bucket's lifecycle rule"
	case "SlowDown":
		return "the server limits the rate of requests"
	}
	return fmt.Sprintf("check the server at %s", b.at.Endpoint)
}
