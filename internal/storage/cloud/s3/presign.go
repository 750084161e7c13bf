package s3

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"halorun/internal/storage/remote"
)

// The launcher signs an address for each tile of a Deep Zoom, for all hosts. minio-go derives its key and parses the
// query again for each address, which is too slow for that.

const signatureAlgorithm = "AWS4-HMAC-SHA256"

// likeness is all that a signature depends on, except for the object's key.
type likeness struct {
	need       remote.Need // with the bucket as its name
	keys       keys
	moved      any // the value in service.moved
	encryption encryption
	second     int64
}

// template has what the Grants of one likeness share.
type template struct {
	likeness
	sign func(key string) remote.Grant
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// presign returns a function that signs the address of a key with Signature Version 4, for a request
// with the header and any body. u is the bucket's address from locate. presign adds to query.
func (k keys) presign(region string, now time.Time, method string, u url.URL, query url.Values, header http.Header,
	life time.Duration) func(key string) string {
	date := now.UTC().Format("20060102T150405Z")
	scope, derived := date[:8]+"/"+region+"/s3/aws4_request", []byte("AWS4"+k.SecretAccessKey)
	for part := range strings.SplitSeq(scope, "/") {
		derived = mac(derived, part)
	}
	values := map[string]string{"host": strings.TrimSuffix(u.Host, ":")}
	for name, all := range header {
		values[strings.ToLower(name)] = strings.Join(strings.Fields(strings.Join(all, ",")), " ")
	}
	names := slices.Sorted(maps.Keys(values))
	var lines string
	for _, name := range names {
		lines += name + ":" + values[name] + "\n"
	}
	signed := strings.Join(names, ";")
	query.Set("X-Amz-Algorithm", signatureAlgorithm)
	query.Set("X-Amz-Credential", k.AccessKeyID+"/"+scope)
	query.Set("X-Amz-Date", date)
	query.Set("X-Amz-Expires", strconv.Itoa(int(life/time.Second)))
	query.Set("X-Amz-SignedHeaders", signed)
	if k.SessionToken != "" {
		query.Set("X-Amz-Security-Token", k.SessionToken)
	}
	encoded := strings.ReplaceAll(query.Encode(), "+", "%20")
	bucket, path := strings.TrimSuffix(u.String(), "/"), strings.TrimSuffix(u.RawPath, "/")
	return func(key string) string {
		key = "/" + s3utils.EncodePath(key)
		request := sha256.Sum256([]byte(strings.Join([]string{method, path + key, encoded, lines, signed, "UNSIGNED-PAYLOAD"}, "\n")))
		signature := mac(derived, strings.Join([]string{signatureAlgorithm, date, scope, hex.EncodeToString(request[:])}, "\n"))
		return bucket + key + "?" + encoded + "&X-Amz-Signature=" + hex.EncodeToString(signature)
	}
}
