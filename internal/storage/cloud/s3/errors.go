package s3

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

const (
	regionHeader   = "X-Amz-Bucket-Region"
	maxSkew        = 15 * time.Minute // between the clocks, as S3 allows it
	examineTimeout = 5 * time.Second  // if the answer only improves a message
)

// refusal is an error that the server has answered. Its own message is dropped, since that may quote the request.
type refusal struct {
	name, action string
	status       int
	code         string
	region       string // of the bucket, if the answer has it
	kms          string // the right of KMS that is missing

	text string
	kind []error
}

func (r *refusal) Error() string        { return r.name + ": " + r.text }
func (r *refusal) Is(target error) bool { return slices.Contains(r.kind, target) }

func (r *refusal) is(codes ...string) bool { return slices.Contains(codes, r.code) }

func (r *refusal) isMisdirected() bool {
	return r.status/100 == 3 || r.status == http.StatusBadRequest && r.code == "" && r.region != "" || // a HEAD gets no code
		r.is("MissingFields") || // of MinIO, for a signed PUT
		r.is("AuthorizationHeaderMalformed", "AuthorizationQueryParametersError", "IllegalLocationConstraintException", "InvalidRegion")
}

func (r *refusal) isDenied() bool {
	return r.is("AccessDenied", "AllAccessDisabled") || r.code == "" && r.status == http.StatusForbidden
}

func (r *refusal) isMissing() bool {
	return r.is("NoSuchKey") || r.code == "" && r.status == http.StatusNotFound && r.action == "GetObject"
}

// Explain implements remote.Service.
func (s *service) Explain(n remote.Need, status int, code string) error {
	r := refusal{name: n.Name, action: "GetObject", status: status, code: code}
	if n.Write {
		r.action = "PutObject"
	}
	if strings.HasPrefix(code, "kms:") {
		r.code, r.kms = "AccessDenied", code
	}
	return s.explain(context.Background(), r)
}

func (s *service) explain(ctx context.Context, r refusal) error {
	if !isWord(strings.TrimPrefix(r.code, "KMS.")) {
		r.code = ""
	}
	is, misdirected, denied := r.is, r.isMisdirected(), r.isDenied()
	bucket, _ := storage.Split(r.name)

	// The code for a signed address is the same for several causes.
	var facts bucketFacts
	if misdirected && r.region == "" || denied && s.keys != nil {
		ctx, cancel := context.WithTimeout(ctx, examineTimeout)
		defer cancel()
		facts, _ = s.examine(ctx, bucket)
	}
	region := cmp.Or(r.region, facts.region)

	switch {
	case is("NoSuchBucket"):
		return r.say("%s has no bucket %q; check the name and the endpoint, or create the bucket", s.host(), bucket)
	case is("InvalidBucketName"):
		return r.say("invalid bucket name %q; use 3 to 63 lower-case letters, digits, dots and hyphens", bucket)
	case is("NoSuchUpload"):
		r.kind = []error{fs.ErrNotExist, storage.ErrPartsLost}
		return r.say("%v", storage.ErrPartsLost)
	case is("InvalidPart"):
		r.kind = []error{storage.ErrPartsLost}
		return r.say("%v", storage.ErrPartsLost)
	case r.isMissing():
		return &fs.PathError{Op: "open", Path: r.name, Err: fs.ErrNotExist}
	case misdirected && isWord(region) && region != s.region:
		return r.say("the bucket is in the region %s, which %s does not serve; check the endpoint", region, s.host())
	case misdirected:
		return r.say("%s does not serve the bucket for the region %s; check AWS_REGION, the endpoint and the key's ID", s.host(), cmp.Or(s.region, defaultRegion))
	case is("RequestTimeTooSkewed") || denied && facts.skew.Abs() > maxSkew:
		return r.say("this machine's clock differs from that of %s by more than %.0f minutes; set the clock", s.host(), maxSkew.Minutes())
	case r.kms != "":
		r.kind = []error{fs.ErrPermission}
		return r.say("the credentials lack the right %s on the KMS key of the object or bucket; grant it, or use others", r.kms)
	case strings.HasPrefix(r.code, "KMS."):
		return r.say("the KMS key of the object or bucket is unusable; check the key, and %s", keyVariable)
	case s.keys != nil && is("InvalidAccessKeyId"):
		return r.say("%s does not know the key's ID; check %s, and the endpoint", s.host(), s.keys.source)
	case s.keys != nil && is("SignatureDoesNotMatch"):
		return r.say("the secret key is wrong; check %s", s.keys.source)
	case s.keys != nil && is("ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired"):
		return r.say("the session token from %s is wrong or has expired; renew the credentials", cmp.Or(tokenVariables[s.keys.source], s.keys.source))
	case denied:
		return r.explainDenial(s.keys == nil)
	case is("InvalidObjectState"):
		return r.say("the object is archived; restore it first")
	case is("XMinioInvalidObjectName", "XMinioInvalidResourceName", "KeyTooLongError"):
		return r.say(`%s does not take this key; avoid "//", folders named "." or "..", and long names`, s.host())
	}
	return r.say("%s refused s3:%s", s.host(), r.action)
}

// explainDenial says which right is missing.
func (r *refusal) explainDenial(anonymous bool) error {
	r.kind = []error{fs.ErrPermission}
	switch {
	case anonymous && r.action == "GetObject":
		return r.say("the object is missing or not public; check the name, or use credentials")
	case anonymous:
		return r.say("s3:%s is denied to anonymous users; use credentials", r.action)
	case r.action == "GetObject":
		return r.say("the credentials lack the right s3:GetObject, or the object is missing and they lack s3:ListBucket; check the name and the rights")
	case r.action == "PutObject":
		return r.say("the credentials lack the right s3:PutObject or, with SSE-KMS, kms:GenerateDataKey and kms:Decrypt; grant them, or if the bucket demands a certain key, set %s", keyVariable)
	case r.action == "ListMultipartUploadParts":
		return r.say("the credentials lack the right s3:%s or, with SSE-KMS, kms:Decrypt; grant them, or use others", r.action)
	}
	return r.say("the credentials lack the right s3:%s; grant it, or use others", r.action)
}

// say sets the text of r, adds the status and the code to it, and returns r.
func (r *refusal) say(format string, a ...any) error {
	r.text = fmt.Sprintf(format+" (%s)", append(a, strings.TrimSpace(fmt.Sprint("status ", r.status, " ", r.code)))...)
	return r
}
