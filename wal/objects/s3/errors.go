package s3

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"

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
	r, _ := errors.AsType[minio.ErrorResponse](err)
	retried := errors.Is(err, objects.ErrUnavailable)
	switch {
	case err == nil:
		return nil
	case r.Code == minio.NoSuchKey:
		err = objects.ErrNotFound
	case r.StatusCode == http.StatusRequestedRangeNotSatisfiable:
		err = objects.ErrShort
	case r.StatusCode != 0:
		err = rejection{r.StatusCode, r.Code, b.advice(op, r)}
	case errors.As(err, &unreachable):
		err = fmt.Errorf("%w: check the endpoint %s", unreachable.Err, b.called)
	}
	if retried && !errors.Is(err, objects.ErrUnavailable) {
		err = fmt.Errorf("%w (%w)", err, objects.ErrUnavailable)
	}
	return fmt.Errorf("%s s3://%s/%s%s: %w", op, b.at.Bucket, b.at.Prefix, key, err)
}

// rejection is a server's error. A denial is an fs.ErrPermission, as in a directory.
type rejection struct {
	status       int
	code, advice string
}

func (r rejection) Error() string {
	return fmt.Sprintf("got status %d, %.60q: %s", r.status, r.code, r.advice)
}

func (r rejection) Is(target error) bool {
	return target == fs.ErrPermission && r.status == http.StatusForbidden
}

// kmsAction finds the permission that a denial by KMS names. S3 reports it with the same code as its own denials.
var kmsAction = regexp.MustCompile(`\bkms:[A-Z][A-Za-z]{1,40}\b`)

// mentionsKMS does not match within a key or a signature that a message quotes.
var mentionsKMS = regexp.MustCompile(`(?i)(^| )kms[ .:]`)

// encryptionAdvice returns "" unless an error has to do with encryption.
func encryptionAdvice(op objects.Operation, r minio.ErrorResponse) string {
	switch action := kmsAction.FindString(r.Message); {
	case action != "":
		return "the access key needs " + action + " on the KMS key: check its policy, and that of the KMS key"
	case r.Code == "KMS.ThrottlingException":
		return "KMS limits the rate of requests: turn on S3 Bucket Keys"
	case mentionsKMS.MatchString(r.Code) || mentionsKMS.MatchString(r.Message):
		return "the server can't use the KMS key: check that it has a KMS, and that the key exists in the bucket's region and is enabled"
	case op == objects.Put && strings.Contains(r.Message, "explicit deny"):
		return "a policy explicitly denies s3:PutObject: if it requires encryption headers, set sse and sse-kms-key-id in the URL"
	}
	return ""
}

func (b *Bucket) advice(op objects.Operation, r minio.ErrorResponse) string {
	if advice := encryptionAdvice(op, r); advice != "" {
		return advice
	}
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
	return fmt.Sprintf("check the server at %s", b.called)
}
