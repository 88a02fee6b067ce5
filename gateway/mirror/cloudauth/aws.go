package cloudauth

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/lazyregexp"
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
	return renewedKey(clk, environment{lookup: lookup}.roleKey)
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
type environment struct {
	lookup func(string) (string, bool)
	// dial is nil for the machine's network.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

func (e environment) get(name string) string {
	value, _ := e.lookup(name)
	return value
}

// key returns the key of the first source that the environment names. If that fails, no other is tried.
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

const roleVariables = "AWS_WEB_IDENTITY_TOKEN_FILE, AWS_CONTAINER_CREDENTIALS_FULL_URI, AWS_EC2_METADATA_SERVICE_ENDPOINT or " +
	"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"

// ecsAgent is the address to which ECS's credentials URI is relative.
const ecsAgent = "http://169.254.170.2"

var errNoRole = errors.New("the environment names no role: set " + roleVariables)

func (e environment) roleKey(ctx context.Context) (accessKey, error) {
	if file := e.get("AWS_WEB_IDENTITY_TOKEN_FILE"); file != "" {
		return e.webIdentityKey(ctx, file)
	}
	if endpoint := e.get("AWS_CONTAINER_CREDENTIALS_FULL_URI"); endpoint != "" {
		return e.containerKey(ctx, endpoint)
	}
	if endpoint := e.get("AWS_EC2_METADATA_SERVICE_ENDPOINT"); endpoint != "" {
		return e.instanceKey(ctx, strings.TrimSuffix(endpoint, "/"))
	}
	// ECS sets this variable by itself, so it comes after those that an operator has set.
	if path := e.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		if !strings.HasPrefix(path, "/") { // it would become a part of the host
			return accessKey{}, errors.New("invalid AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: want a path that begins with a slash")
		}
		return e.containerKey(ctx, ecsAgent+path)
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
	body, err := e.call(ctx, http.MethodPost, cmp.Or(endpoint, stsEndpoint(region)),
		"Content-Type", "application/x-www-form-urlencoded", form.Encode())
	var response struct {
		Key accessKey `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	if err == nil {
		err = xml.Unmarshal(body, &response)
	}
	return response.Key, err
}

// stsEndpoint returns the address of STS in a region. China's regions have a domain of their own.
func stsEndpoint(region string) string {
	if strings.HasPrefix(region, "cn-") {
		return "https://sts." + region + ".amazonaws.com.cn"
	}
	return "https://sts." + region + ".amazonaws.com"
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
	return decodeKey(e.call(ctx, http.MethodGet, endpoint, "Authorization", token, ""))
}

// instanceKey uses version 2 of EC2's metadata service.
func (e environment) instanceKey(ctx context.Context, endpoint string) (accessKey, error) {
	const header = "X-Aws-Ec2-Metadata-Token"
	token, err := e.call(ctx, http.MethodPut, endpoint+"/latest/api/token", header+"-Ttl-Seconds", "60", "")
	if err != nil {
		return accessKey{}, err
	}
	roles := endpoint + "/latest/meta-data/iam/security-credentials/"
	role, err := e.call(ctx, http.MethodGet, roles, header, string(token), "")
	if err != nil {
		return accessKey{}, err
	}
	return decodeKey(e.call(ctx, http.MethodGet, roles+strings.TrimSpace(string(role)), header, string(token), ""))
}

func decodeKey(body []byte, err error) (k accessKey, _ error) {
	if err == nil {
		err = json.Unmarshal(body, &k)
	}
	if err == nil && k.ID == "" { // EC2 reports a role that it can't assume with status 200
		err = errors.New("the response has no access key" + describeFailure(body))
	}
	return k, err
}

// call sends a request with at most one header, and returns the body of the response.
func (e environment) call(ctx context.Context, method, to, header, value, body string) ([]byte, error) {
	q, err := http.NewRequestWithContext(ctx, method, to, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if value != "" {
		q.Header.Set(header, value)
	}
	transport := &http.Transport{DialContext: e.dial}
	if q.URL.Scheme == "https" { // a proxy would read the keys of a metadata service, or get those of its own machine
		transport.Proxy = http.ProxyFromEnvironment
	}
	r, err := newHTTPClient(transport).Do(q)
	if failed, ok := errors.AsType[*url.Error](err); ok { // on ECS, the path is a secret
		err = fmt.Errorf("calling %s: %w", q.URL.Host, failed.Err)
	}
	if err != nil {
		return nil, err
	}
	defer r.Body.Close()
	response, err := io.ReadAll(io.LimitReader(r.Body, 1<<20))
	if r.StatusCode != http.StatusOK {
		form, _ := url.ParseQuery(body)
		cause := describeFailure(response, value, form.Get("WebIdentityToken"))
		return nil, fmt.Errorf("got status %d from %s, want 200%s", r.StatusCode, q.URL.Host, cause)
	}
	return response, err
}

// tokenLike matches what may be an id of credentials, or a part or another encoding of a token.
var tokenLike = lazyregexp.New(`[\w+=%-]{36,}`)

// describeFailure returns the code and the message of an error of STS or a metadata service, after a colon, or "" if there is none.
func describeFailure(response []byte, secrets ...string) string {
	var failure struct {
		Code    string `xml:"Error>Code"`
		Message string `xml:"Error>Message"`
	}
	if json.Unmarshal(response, &failure) != nil && xml.Unmarshal(response, &failure) != nil || failure.Code == "" {
		return ""
	}
	text := failure.Code + ": " + failure.Message
	for _, secret := range secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return fmt.Sprintf(": %.300q", tokenLike.ReplaceAllString(text, "[redacted]"))
}
