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
)

// The launcher signs an address for each tile of a Deep Zoom, for all hosts. minio-go derives its key and parses the
// query again for each address, which is too slow for that.

const signatureAlgorithm = "AWS4-HMAC-SHA256"

// signingKey signs addresses with Signature Version 4, in one region and second.
type signingKey struct {
	keys
	region      string
	second      int64
	date, scope string
	derived     []byte
}

func (s *service) signingKeyOf(k keys, region string, now time.Time) *signingKey {
	key := s.signing.Load()
	if key != nil && key.keys == k && key.region == region && key.second == now.Unix() {
		return key
	}
	key = &signingKey{keys: k, region: region, second: now.Unix(), date: now.UTC().Format("20060102T150405Z")}
	scope := []string{key.date[:8], region, "s3", "aws4_request"}
	key.scope, key.derived = strings.Join(scope, "/"), []byte("AWS4"+k.SecretAccessKey)
	for _, part := range scope {
		key.derived = mac(key.derived, part)
	}
	s.signing.Store(key)
	return key
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}

// presign returns the address for a request with the header and any body. u is from locate. It adds to query.
func (k *signingKey) presign(method string, u url.URL, query url.Values, header http.Header, life time.Duration) string {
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
	query.Set("X-Amz-Credential", k.AccessKeyID+"/"+k.scope)
	query.Set("X-Amz-Date", k.date)
	query.Set("X-Amz-Expires", strconv.Itoa(int(life/time.Second)))
	query.Set("X-Amz-SignedHeaders", signed)
	if k.SessionToken != "" {
		query.Set("X-Amz-Security-Token", k.SessionToken)
	}
	u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	request := sha256.Sum256([]byte(strings.Join([]string{method, u.RawPath, u.RawQuery, lines, signed, "UNSIGNED-PAYLOAD"}, "\n")))
	signature := mac(k.derived, strings.Join([]string{signatureAlgorithm, k.date, k.scope, hex.EncodeToString(request[:])}, "\n"))
	u.RawQuery += "&X-Amz-Signature=" + hex.EncodeToString(signature)
	return u.String()
}
