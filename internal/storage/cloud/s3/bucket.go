package s3

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

// bucketFacts is what a server tells anyone, also when it denies access.
type bucketFacts struct {
	region string        // "" if it is unknown
	server string        // the name of its software
	skew   time.Duration // by which our clock is ahead
}

// examine sends one request for each bucket, however often it is called.
func (s *service) examine(ctx context.Context, bucket string) (bucketFacts, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	facts, ok := s.buckets[bucket]
	if ok {
		return facts, nil
	}
	u := s.locate(cmp.Or(s.region, defaultRegion), bucket, "")
	r, err := http.NewRequestWithContext(ctx, http.MethodHead, u.String(), nil)
	if err != nil {
		return facts, err
	}
	answer, err := s.client.RoundTrip(r)
	if err != nil {
		return facts, err
	}
	answer.Body.Close()
	if region := answer.Header.Get(regionHeader); isWord(region) {
		facts.region = region
	}
	if date, err := http.ParseTime(answer.Header.Get("Date")); err == nil {
		facts.skew = time.Since(date)
	}
	facts.server = answer.Header.Get("Server")
	s.buckets[bucket] = facts
	return facts, nil
}

// regionOf returns the region that signs the requests for a bucket. A configured one holds until the bucket
// refuses it.
func (s *service) regionOf(ctx context.Context, bucket string) (string, error) {
	if region, ok := s.moved.Load(bucket); ok {
		return region.(string), nil
	}
	if s.region != "" {
		return s.region, nil
	}
	facts, err := s.examine(ctx, bucket)
	return cmp.Or(facts.region, defaultRegion), err
}

// follow reports whether a refusal has come from a region other than the bucket's. Later requests go there.
func (s *service) follow(ctx context.Context, r refusal) bool {
	if !r.isMisdirected() {
		return false
	}
	bucket, _ := storage.Split(r.name)
	if _, known := s.moved.Load(bucket); known && r.region == "" {
		return true
	}
	if r.region == "" {
		facts, _ := s.examine(ctx, bucket) // the refusal says more
		r.region = facts.region
	}
	if !isWord(r.region) {
		return false
	}
	s.moved.Store(bucket, r.region)
	return true
}

// Adapt implements remote.Adapter.
func (s *service) Adapt(ctx context.Context, n remote.Need, status int, code string) bool {
	r := refusal{name: n.Name, status: status, code: code}
	if s.follow(ctx, r) {
		return true
	}
	if !n.Write || n.Upload != "" || !r.isDenied() || s.keys == nil || s.encryption.kind != "" {
		return false
	}
	if _, tried := s.demanded.Load(storage.Origin(n.Name)); !tried {
		_ = s.CheckWrite(ctx, n.Name) // it finds the encryption
	}
	return s.encryptionOf(n.Name).kind != ""
}

// TakesUnequalParts implements remote.Adapter. Cloudflare R2 refuses parts of unequal size, but
// only at the commit. So the result is true only for servers that are known to accept them.
func (s *service) TakesUnequalParts(ctx context.Context, name string) bool {
	if s.endpoint == nil || strings.Contains(s.endpoint.Host, ".amazonaws.") || s.endpoint.Host == "storage.googleapis.com" {
		return true
	}
	bucket, _ := storage.Split(name)
	facts, _ := s.examine(ctx, bucket) // equal parts work everywhere
	return slices.ContainsFunc([]string{"AmazonS3", "MinIO", "Ceph"}, func(known string) bool { return strings.HasPrefix(facts.server, known) })
}

// encryption is how the server is asked to encrypt new objects. The zero value leaves that to the bucket.
type encryption struct{ kind, key string }

func (e encryption) addTo(h http.Header) {
	if e.kind != "" {
		h.Set("X-Amz-Server-Side-Encryption", e.kind)
	}
	if e.key != "" {
		h.Set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", e.key)
	}
}

func (s *service) encryptionOf(name string) encryption {
	if e, ok := s.demanded.Load(storage.Origin(name)); ok {
		return e.(encryption)
	}
	return s.encryption
}

// begin begins an upload. If that is denied, the bucket's policy may demand that requests ask for encryption.
func (s *service) begin(ctx context.Context, name, mediaType string) (string, error) {
	origin := storage.Origin(name)
	_, tried := s.demanded.Load(origin)
	id, denial := s.beginWith(ctx, name, mediaType, s.encryptionOf(name))
	r, refused := errors.AsType[*refusal](denial)
	deniedByS3 := refused && errors.Is(r, fs.ErrPermission) && r.kms == ""
	if !deniedByS3 || tried || s.keys == nil || s.encryption.kind != "" {
		return id, denial
	}
	usual := s.defaultEncryption(ctx, name)
	for i, e := range []encryption{usual, {kind: "AES256"}, {kind: "aws:kms"}} {
		if e.kind == "" || i > 0 && e == usual {
			continue
		}
		id, err := s.beginWith(ctx, name, mediaType, e)
		r, refused := errors.AsType[*refusal](err)
		switch {
		case err == nil:
			s.demanded.Store(origin, e)
			if e != usual {
				s.warn("%s demands encryption, so the job asks for %s; choose with %s and %s", origin, e.kind, encryptionVariable, keyVariable)
			}
			return id, nil
		case !refused:
			return "", err
		case r.kms != "":
			denial = err
		}
	}
	s.demanded.LoadOrStore(origin, encryption{})
	return "", denial
}

// defaultEncryption returns what the bucket does without being asked, if the credentials may know that.
func (s *service) defaultEncryption(ctx context.Context, name string) encryption {
	var result struct {
		Kind string `xml:"Rule>ApplyServerSideEncryptionByDefault>SSEAlgorithm"`
		Key  string `xml:"Rule>ApplyServerSideEncryptionByDefault>KMSMasterKeyID"`
	}
	_, err := s.send(ctx, call{action: "GetEncryptionConfiguration", method: http.MethodGet, name: name, bucket: true, query: url.Values{"encryption": {""}}}, &result)
	if err != nil || !slices.Contains(encryptions, result.Kind) {
		return encryption{}
	}
	return encryption{result.Kind, result.Key}
}
