package s3

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// TestPresign compares addresses with those of minio-go.
func TestPresign(t *testing.T) {
	s := &service{settings: settings{endpoint: &url.URL{Scheme: "http", Host: "127.0.0.1:9000"}}}
	for _, c := range []struct {
		keys
		region, name string
		query        url.Values
		header       http.Header
	}{
		{keys{AccessKeyID: "a", SecretAccessKey: "b"}, "us-east-1", "files/0/0_0.jpeg", url.Values{}, http.Header{}},
		{keys{AccessKeyID: "a", SecretAccessKey: "b"}, "eu-west-1", "a b+ü/%~*?.tif", url.Values{}, http.Header{"If-Match": {` "x  y"`}}},
		{keys{AccessKeyID: "a", SecretAccessKey: "c/+", SessionToken: "t+/= "}, "eu-west-1", "a//b", url.Values{"uploadId": {"x y+~"}, "partNumber": {"2"}},
			http.Header{"If-None-Match": {"*"}, "Content-Md5": {"AA=="}, "X-Amz-Server-Side-Encryption": {"aws:kms"}}},
	} {
		peer := s.locate(c.region, "bucket", c.name)
		peer.RawQuery = c.query.Encode()
		want := signer.PreSignV4(http.Request{Method: http.MethodPut, URL: &peer, Header: c.header}, c.AccessKeyID, c.SecretAccessKey, c.SessionToken, c.region, 3600).URL
		now, err := time.Parse("20060102T150405Z", want.Query().Get("X-Amz-Date"))
		if err != nil {
			t.Fatal(err)
		}
		u := s.locate(c.region, "bucket", "")
		if got := c.presign(c.region, now, http.MethodPut, u, c.query, c.header, time.Hour)(c.name); got != want.String() {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}
