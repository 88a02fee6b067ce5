package cloudauth

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

func newIAM(c *msg.LinkCredentials, clk clock.Clock, env environment) (sasl.Mechanism, error) {
	if (c.User == "") != (c.Password == "") {
		return nil, errors.New("AWS_MSK_IAM needs both the id and the secret of an access key, or neither")
	}
	if c.User != "" {
		return aws.Auth{AccessKey: c.User, SecretKey: c.Password}.AsManagedStreamingIAMMechanism(), nil
	}
	return aws.ManagedStreamingIAM(renewedKey(clk, env.key)), nil
}

// AWSRole returns a function that has the current key of the role that the environment names. It ignores fixed keys.
func AWSRole(clk clock.Clock, lookup func(string) (string, bool)) func(context.Context) (aws.Auth, error) {
	return renewedKey(clk, environment(lookup).roleKey)
}

func renewedKey(clk clock.Clock, fetch func(context.Context) (accessKey, error)) func(context.Context) (aws.Auth, error) {
	role := &renewed[aws.Auth]{clock: clk, fetch: func(ctx context.Context) (aws.Auth, time.Duration, error) {
		k, err := fetch(ctx)
		if err == nil && (k.ID == "" || k.SecretAccessKey == "") {
			err = errors.New("the access key lacks its id or its secret")
		}
		if err != nil { // not wrapped, as in requestToken
			return aws.Auth{}, 0, fmt.Errorf("getting AWS credentials: %v", err)
		}
		return aws.Auth{AccessKey: k.ID, SecretKey: k.SecretAccessKey, SessionToken: k.Token}, max(k.Expiration.Sub(clk.Now()), 0), nil
	}}
	return role.get
}

// accessKey has the names of the metadata services in JSON, and those of STS in XML.
type accessKey struct {
	ID              string `json:"AccessKeyId" xml:"AccessKeyId"`
	SecretAccessKey string
	Token           string `xml:"SessionToken"`
	Expiration      time.Time
}

// environment has the variables of AWS's SDKs.
type environment func(string) (string, bool)

func (e environment) get(name string) string {
	value, _ := e(name)
	return value
}

// key returns the key of the first source that the environment names, in the order of AWS's SDKs.
func (e environment) key(ctx context.Context) (accessKey, error) {
	if id := e.get("AWS_ACCESS_KEY_ID"); id != "" {
		return accessKey{ID: id, SecretAccessKey: e.get("AWS_SECRET_ACCESS_KEY"), Token: e.get("AWS_SESSION_TOKEN")}, nil
	}
	k, err := e.roleKey(ctx)
	if errors.Is(err, errNoRole) {
		err = errors.New("the environment has none: set AWS_ACCESS_KEY_ID, " + roleVariables)
	}
	return k, err
}

const roleVariables = "AWS_WEB_IDENTITY_TOKEN_FILE, AWS_CONTAINER_CREDENTIALS_FULL_URI or AWS_EC2_METADATA_SERVICE_ENDPOINT"

var errNoRole = errors.New("the environment names no role: set " + roleVariables)

func (e environment) roleKey(ctx context.Context) (accessKey, error) {
	if file := e.get("AWS_WEB_IDENTITY_TOKEN_FILE"); file != "" {
		return e.webIdentityKey(ctx, file)
	}
	if endpoint := e.get("AWS_CONTAINER_CREDENTIALS_FULL_URI"); endpoint != "" {
		return e.containerKey(ctx, endpoint)
	}
	if endpoint := e.get("AWS_EC2_METADATA_SERVICE_ENDPOINT"); endpoint != "" {
		return instanceKey(ctx, strings.TrimSuffix(endpoint, "/"))
	}
	return accessKey{}, errNoRole
}

func (e environment) webIdentityKey(ctx context.Context, file string) (accessKey, error) {
	endpoint, region := e.get("AWS_ENDPOINT_URL_STS"), cmp.Or(e.get("AWS_REGION"), e.get("AWS_DEFAULT_REGION"))
	if endpoint == "" && region == "" {
		return accessKey{}, errors.New("AWS_WEB_IDENTITY_TOKEN_FILE needs AWS_REGION or AWS_ENDPOINT_URL_STS")
	}
	token, err := os.ReadFile(file)
	if err != nil {
		return accessKey{}, err
	}
	form := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "RoleArn": {e.get("AWS_ROLE_ARN")},
		"RoleSessionName": {cmp.Or(e.get("AWS_ROLE_SESSION_NAME"), "troupe")}, "WebIdentityToken": {strings.TrimSpace(string(token))}}
	body, err := call(ctx, http.MethodPost, cmp.Or(endpoint, "https://sts."+region+".amazonaws.com"),
		"Content-Type", "application/x-www-form-urlencoded", form.Encode())
	var response struct {
		Key accessKey `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	if err == nil {
		err = xml.Unmarshal(body, &response)
	}
	return response.Key, err
}

func (e environment) containerKey(ctx context.Context, endpoint string) (accessKey, error) {
	token := e.get("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	if file := e.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return accessKey{}, err
		}
		token = strings.TrimSpace(string(text))
	}
	return decodeKey(call(ctx, http.MethodGet, endpoint, "Authorization", token, ""))
}

// instanceKey uses version 2 of EC2's metadata service.
func instanceKey(ctx context.Context, endpoint string) (accessKey, error) {
	const header = "X-Aws-Ec2-Metadata-Token"
	token, err := call(ctx, http.MethodPut, endpoint+"/latest/api/token", header+"-Ttl-Seconds", "60", "")
	if err != nil {
		return accessKey{}, err
	}
	roles := endpoint + "/latest/meta-data/iam/security-credentials/"
	role, err := call(ctx, http.MethodGet, roles, header, string(token), "")
	if err != nil {
		return accessKey{}, err
	}
	return decodeKey(call(ctx, http.MethodGet, roles+strings.TrimSpace(string(role)), header, string(token), ""))
}

func decodeKey(body []byte, err error) (k accessKey, _ error) {
	if err == nil {
		err = json.Unmarshal(body, &k)
	}
	return k, err
}

// call sends a request with at most one header, and returns the body of the response.
func call(ctx context.Context, method, to, header, value, body string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, method, to, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if value != "" {
		q.Header.Set(header, value)
	}
	transport := &http.Transport{}
	if q.URL.Scheme == "https" { // a proxy would read the keys of a metadata service, or get those of its own machine
		transport.Proxy = http.ProxyFromEnvironment
	}
	r, err := newHTTPClient(transport).Do(q)
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	if r.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("got status %d from %s, want 200", r.StatusCode, q.URL.Host)
	}
	return io.ReadAll(io.LimitReader(r.Body, 1<<20))
}
