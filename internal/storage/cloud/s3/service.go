// Package s3 is the remote.Service of Amazon S3 and of servers that speak its protocol.
//
// minio-go signs the launcher's own requests and asks for the role of an instance. Its client is not used: it has
// retries and redirects of its own, and adds to the start of every job.
//
// The signature of a rank's URL also covers If-Match and If-None-Match.
//
// A commit takes the ETags from the server's list of parts, since lost ranks cannot report theirs. Amazon recommends
// that list only for verification. An object that was uploaded in parts has the metadata halorun-upload, by which the
// launcher recognises its own commit.
//
// If the answer to an upload's first request is lost, an upload without parts remains. It costs nothing, and the
// lifecycle rule AbortIncompleteMultipartUpload removes it.
package s3

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

const (
	grantLife  = time.Hour
	maxKey     = 1024 // bytes
	pageLength = 1000 // of listings and removals
)

type service struct {
	settings
	client *web.Client
	keys   *keyring // nil for anonymous requests
	warn   func(format string, a ...any)

	mutex   sync.Mutex
	buckets map[string]bucketFacts

	signing atomic.Pointer[template] // the latest one

	moved    sync.Map // by bucket: the region, if it has refused another
	demanded sync.Map // by origin: the encryption, once a write was denied
}

// New returns the service, and sends no request. login is "" or one of cloud.Logins.
func New(client *web.Client, login string, getenv func(string) string) (remote.Service, error) {
	p, err := loadProfile(getenv)
	if err != nil {
		return nil, err
	}
	s := &service{client: client, warn: client.Warn, buckets: map[string]bucketFacts{}}
	if s.settings, err = readSettings(getenv, p); err != nil {
		return nil, err
	}
	if s.keys, err = findKeys(client, login, getenv, p); err != nil {
		return nil, err
	}
	switch {
	case s.keys == nil:
	case !s.keys.fixed:
		s.keys.waiter = client
	case !s.keys.current.Expiration.IsZero():
		s.warn("the exported keys for S3 expire in %v, and the job with them; for a longer job, unset them and set AWS_PROFILE, whose keys are renewed",
			time.Until(s.keys.current.Expiration).Round(time.Minute))
	}
	return s, nil
}

// checkName refuses names that a request would change, or take for the bucket itself.
func checkName(name string, write bool) error {
	switch _, key := storage.Split(name); {
	case key == "" && !write:
		return &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	case key == "":
		return fmt.Errorf("%s is a bucket; name an object in it", name)
	case len(key) > maxKey || !utf8.ValidString(key):
		return fmt.Errorf("%q: S3 takes keys of at most %d bytes of UTF-8; use another name", name, maxKey)
	}
	return nil
}

// prepare returns the address of an object or a bucket, and the region and keys that sign a request for it.
func (s *service) prepare(ctx context.Context, name string) (u url.URL, region string, k keys, err error) {
	bucket, key := storage.Split(name)
	if s3utils.CheckValidBucketName(bucket) != nil {
		return u, "", k, fmt.Errorf("%s: %q is not a valid name of a bucket; write s3://BUCKET/KEY", name, bucket)
	}
	if k, err = s.keys.get(ctx); err != nil {
		return u, "", k, err
	}
	if region, err = s.regionOf(ctx, bucket); err != nil {
		return u, "", k, about(name, err)
	}
	return s.locate(region, bucket, key), region, k, nil
}

// Sign implements remote.Service. A signature covers one method on one object or part, and its conditions.
func (s *service) Sign(ctx context.Context, n remote.Need) (remote.Grant, error) {
	if err := checkName(n.Name, n.Write); err != nil {
		return remote.Grant{}, err
	}
	k, err := s.keys.get(ctx)
	if err != nil {
		return remote.Grant{}, err
	}
	bucket, key := storage.Split(n.Name)
	moved, _ := s.moved.Load(bucket)
	like := likeness{n, k, moved, s.encryptionOf(n.Name), time.Now().Unix()}
	like.need.Name = bucket
	if t := s.signing.Load(); t != nil && t.likeness == like {
		return t.sign(key), nil
	}
	method, query := http.MethodGet, url.Values{}
	if n.Write {
		method = http.MethodPut
	}
	if n.Write && n.Probe {
		n.Upload, n.Part.Number = "none", 1
	}
	if n.Upload != "" {
		query = uploadQuery(n.Upload)
		query.Set("partNumber", strconv.Itoa(n.Part.Number))
	}
	if s.requesterPays {
		query.Set("x-amz-request-payer", "requester")
	}
	u, region, k, err := s.prepare(ctx, n.Name)
	if err != nil {
		return remote.Grant{}, err
	}
	demanded := make(http.Header)
	if n.Write && n.Upload == "" {
		like.encryption.addTo(demanded)
	}
	if s.keys == nil {
		u.RawQuery = s3utils.QueryEncode(query)
		return remote.Grant{URL: u.String(), Header: demanded}, nil
	}
	header := n.Header()
	maps.Copy(header, demanded)
	life := grantLife
	if !k.Expiration.IsZero() {
		life = max(time.Second, min(life, time.Until(k.Expiration).Truncate(time.Second)))
	}
	address := k.presign(region, time.Now(), method, s.locate(region, bucket, ""), query, header, life)
	t := &template{like, func(key string) remote.Grant {
		return remote.Grant{URL: address(key), Header: demanded, Life: life}
	}}
	s.signing.Store(t)
	return t.sign(key), nil
}

// call is a request that the launcher sends itself.
type call struct {
	action string // the right that it needs, without "s3:"
	method string
	name   string // of the object, or the one for errors if bucket is set
	bucket bool   // the request goes to the bucket
	query  url.Values
	header http.Header
	body   []byte

	followed bool // it has been refused for its region
}

// send returns the header of a successful answer, and decodes its XML into result unless that is nil.
func (s *service) send(ctx context.Context, c call, result any) (http.Header, error) {
	target := c.name
	if c.bucket {
		target = storage.Origin(c.name)
	} else if err := checkName(c.name, true); err != nil {
		return nil, err
	}
	answer, err := s.client.Do(ctx, s.request(c, target))
	if err != nil {
		return nil, err
	}
	var failure struct {
		XMLName      xml.Name `xml:"Error"`
		Code, Region string
	}
	// An answer with status 200 can be an error, too.
	if xml.Unmarshal(answer.Body, &failure) == nil || !answer.OK() {
		r := refusal{
			name: c.name, action: c.action, status: answer.Status, code: failure.Code,
			region: cmp.Or(answer.Header.Get(regionHeader), failure.Region), kms: answer.MissingKMSRight(),
		}
		if !c.followed && s.follow(ctx, r) {
			c.followed = true
			return s.send(ctx, c, result)
		}
		return nil, s.explain(ctx, r)
	}
	if page, ok := result.(*listing); ok {
		page.plain, answer.Body = elements.CutPlain(answer.Body)
	}
	if result != nil && xml.Unmarshal(answer.Body, result) != nil {
		return nil, s.errGarbled(c.name)
	}
	return answer.Header, nil
}

// request signs each attempt of a call, since a signature lasts only 15 minutes, and its keys may expire earlier.
func (s *service) request(c call, target string) *web.Request {
	sum := sha256.Sum256(c.body)
	sign := func(ctx context.Context, _ bool) (string, http.Header, error) {
		if c.deletes() {
			if err := web.AllowDelete(ctx); err != nil {
				return "", nil, err
			}
		}
		u, region, k, err := s.prepare(ctx, target)
		if err != nil {
			return "", nil, err
		}
		u.RawQuery = s3utils.QueryEncode(c.query)
		r, err := http.NewRequestWithContext(ctx, c.method, u.String(), nil)
		if err != nil {
			return "", nil, err
		}
		maps.Copy(r.Header, c.header)
		if s.requesterPays {
			r.Header.Set("X-Amz-Request-Payer", "requester")
		}
		r.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(sum[:]))
		r = signer.SignV4(*r, k.AccessKeyID, k.SecretAccessKey, k.SessionToken, region)
		return r.URL.String(), r.Header, nil
	}
	return &web.Request{Method: c.method, Name: c.name, Sign: sign, SignsOnce: true, Size: int64(len(c.body)), Content: storage.Bytes(c.body)}
}

func (c call) deletes() bool { return c.method == http.MethodDelete || c.query.Has("delete") }

// about lets an error of the client name the object by its address instead of its URL.
func about(name string, err error) error {
	if e, ok := errors.AsType[*web.Error](err); ok {
		e.Name = name
	}
	return err
}

func (s *service) errGarbled(name string) error {
	return fmt.Errorf("%s: the answer of %s does not follow the protocol of S3; check the endpoint (AWS_ENDPOINT_URL)", name, s.host())
}
