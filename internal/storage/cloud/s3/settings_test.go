package s3

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/storage/remote"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
)

const someKeys = "AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=hush "

// variables reads words such as NAME=VALUE. The last one for a name counts.
func variables(words string) environment {
	all := map[string]string{}
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		all[name] = value
	}
	return func(name string) string { return all[name] }
}

// handled is a transport without a network.
type handled http.HandlerFunc

func (h handled) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

// mocked returns a service whose requests all end in handler.
func mocked(login, env string, handler http.HandlerFunc) (remote.Service, error) {
	client := webtest.Client()
	client.Transport = handled(handler)
	return New(client, login, variables(env))
}

func noRequests(t *testing.T) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) { t.Errorf("%s %s was sent", r.Method, r.URL) }
}

func homeWithProfiles(t *testing.T) string {
	home := t.TempDir()
	os.Mkdir(filepath.Join(home, ".aws"), 0o777)
	for name, text := range map[string]string{
		"credentials": "[default]\r\naws_access_key_id = home\r\naws_secret_access_key=hush\r\n[nested]\n AWS_ACCESS_KEY_ID: n\n aws_secret_access_key: hush\n",
		"config": `# a comment
[default]
region = eu-north-1
[profile nested]
s3 =
  addressing_style = virtual
  region = wrong
region = ap-south-1
endpoint_url = https://all.test
services = own
[services own]
s3 =
  endpoint_url = https://own.test
[profile process]
region = eu-west-3
credential_process = echo '{"Version": 1, "AccessKeyId": "p", "SecretAccessKey": "hush", "SessionToken": "t"}'
[profile failing]
credential_process = echo hush; false
[profile endless]
credential_process = yes hush
[profile sso]
sso_session = company
[profile role]
role_arn = arn:aws:iam::1:role/r
aws_access_key_id = base
aws_secret_access_key = hush
`} {
		if err := os.WriteFile(filepath.Join(home, ".aws", name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return "HOME=" + home + " "
}

func TestSettings(t *testing.T) {
	home, west := homeWithProfiles(t), someKeys+"AWS_REGION=eu-west-1 "
	for _, c := range []struct{ login, env, bucket, url, id string }{
		{"", west + "AWS_DEFAULT_REGION=us-west-2", "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", "id"},
		{"azure-cli", west, "a.b.c", "https://s3.eu-west-1.amazonaws.com/a.b.c/k", "id"},
		{"managed-identity", west, "Old_Name", "https://s3.eu-west-1.amazonaws.com/Old_Name/k", "id"},
		{"", someKeys + "AWS_DEFAULT_REGION=cn-north-1", "abc", "https://abc.s3.cn-north-1.amazonaws.com.cn/k", "id"},
		{"", west + "AWS_ENDPOINT_URL=http://all.test AWS_ENDPOINT_URL_S3=http://s.test:9/base/", "abc", "http://s.test:9/base/abc/k", "id"},
		{"", west + "AWS_S3_ENDPOINT=g.test:9 AWS_HTTPS=NO AWS_VIRTUAL_HOSTING=FALSE", "abc", "http://g.test:9/abc/k", "id"},
		{"", west + "AWS_S3_ENDPOINT=g.test AWS_VIRTUAL_HOSTING=TRUE", "abc", "https://abc.g.test/k", "id"},
		{"", west + "AWS_S3_ENDPOINT=127.0.0.1 AWS_VIRTUAL_HOSTING=TRUE", "abc", "https://127.0.0.1/abc/k", "id"},
		{"", west + "AWS_S3_ENDPOINT=s3.amazonaws.com", "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", "id"},
		{"", "AWS_REGION=r FSSPEC_S3_KEY=f FSSPEC_S3_SECRET=hush FSSPEC_S3_ENDPOINT_URL=http://f.test", "abc", "http://f.test/abc/k", "f"},
		{"", west + "AWS_USE_FIPS_ENDPOINT=true", "abc", "https://abc.s3-fips.eu-west-1.amazonaws.com/k", "id"},
		{"", west + "AWS_ENDPOINT_URL=http://all.test AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true", "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", "id"},
		{"anonymous", west, "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", ""},
		{"", west + "AWS_NO_SIGN_REQUEST=YES", "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", ""},
		{"", west + "AWS_NO_SIGN_REQUEST=NO", "abc", "https://abc.s3.eu-west-1.amazonaws.com/k", "id"},
		{"", home, "abc", "https://abc.s3.eu-north-1.amazonaws.com/k", "home"},
		{"", home + someKeys, "abc", "https://abc.s3.eu-north-1.amazonaws.com/k", "id"},
		{"", home + "AWS_PROFILE=nested", "abc", "https://abc.own.test/k", "n"},
		{"", home + "AWS_PROFILE=process", "abc", "https://abc.s3.eu-west-3.amazonaws.com/k", "p"},
	} {
		s, err := mocked(c.login, c.env, noRequests(t))
		if err != nil {
			t.Fatal(c.env, err)
		}
		g, err := s.Sign(t.Context(), remote.Need{Name: "s3://" + c.bucket + "/k"})
		address, text, _ := strings.Cut(g.URL, "?")
		query, _ := url.ParseQuery(text)
		id, _, _ := strings.Cut(query.Get("X-Amz-Credential"), "/")
		if err != nil || address != c.url || id != c.id || strings.Contains(g.URL, "hush") || (g.Life == time.Hour) != (id != "") {
			t.Errorf("%s: %+v, %v", c.env, g, err)
		}
	}
}

func TestWrongSettings(t *testing.T) {
	home := homeWithProfiles(t)
	for _, c := range []struct{ login, env, name, facts string }{
		{env: "AWS_WEB_IDENTITY_TOKEN_FILE=/t AWS_CONTAINER_CREDENTIALS_RELATIVE_URI=/c", facts: "AWS_ACCESS_KEY_ID anonymous"},
		{env: "AWS_ACCESS_KEY_ID=id", facts: "AWS_SECRET_ACCESS_KEY"},
		{env: someKeys + "AWS_CREDENTIAL_EXPIRATION=2001-01-01T00:00:00+00:00", facts: "2001"},
		{env: someKeys + "AWS_REGION=a/b", facts: "AWS_REGION"},
		{env: someKeys + "AWS_ENDPOINT_URL=host:9000", facts: "AWS_ENDPOINT_URL"},
		{env: someKeys + "AWS_ENDPOINT_URL=http://me:hush@host", facts: "AWS_ENDPOINT_URL"},
		{env: home + "AWS_PROFILE=other", facts: "other AWS_PROFILE"},
		{env: home + "AWS_PROFILE=sso", facts: "export-credentials"},
		{env: home + "AWS_PROFILE=role", facts: "export-credentials"},
		{env: home + "AWS_PROFILE=failing", facts: "credential_process"},
		{env: home + "AWS_PROFILE=endless", facts: "credential_process"},
		{login: "instance-role", env: "AWS_EC2_METADATA_DISABLED=true", facts: "AWS_EC2_METADATA_DISABLED"},
		{env: home, name: "s3://abc/", facts: "s3://abc/"},
		{env: home, name: "s3://../k", facts: "BUCKET"},
		{env: home, name: "s3://abc@host/k", facts: "BUCKET"},
		{env: home, name: "s3://abc/\xff", facts: "UTF-8"},
	} {
		s, err := mocked(c.login, c.env, noRequests(t))
		if c.name == "" {
			c.name = "s3://abc/k"
		}
		if err == nil {
			_, err = s.Sign(t.Context(), remote.Need{Name: c.name, Write: true})
		}
		if !testfacts.States(err, strings.Fields(c.facts)...) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestInstanceRole(t *testing.T) {
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		t.Setenv(name, "") // the SDK reads these itself
	}
	for _, env := range []string{"AWS_EC2_METADATA_SERVICE_ENDPOINT=http://127.0.0.1:1/", "AWS_CONTAINER_CREDENTIALS_FULL_URI=http://127.0.0.1:1/role"} {
		var issued atomic.Int32
		broken := false
		s, err := mocked("instance-role", someKeys+"AWS_REGION=r "+env, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Host != "127.0.0.1:1":
				t.Errorf("asked %s", r.URL)
			case broken:
				http.NotFound(w, r)
			case !strings.HasSuffix(r.URL.Path, "/role"):
				fmt.Fprint(w, "role") // the token of IMDSv2, and the list of roles
			default:
				fmt.Fprintf(w, `{"Code": "Success", "AccessKeyId": "key%d", "SecretAccessKey": "hush", "Token": "t", "Expiration": %q}`,
					issued.Add(1), time.Now().Add(20*time.Minute).Format(time.RFC3339))
			}
		})
		if err != nil || issued.Load() != 0 {
			t.Fatal(err, issued.Load())
		}
		signs := func(id string) {
			t.Helper()
			g, err := s.Sign(t.Context(), remote.Need{Name: "s3://abc/k"})
			if err != nil || !strings.Contains(g.URL, "="+id) || !strings.Contains(g.URL, "Security-Token=t") || g.Life <= 0 || g.Life > 20*time.Minute {
				t.Errorf("%s: %+v, %v", id, g, err)
			}
		}
		ring := s.(*service).keys
		signs("key1")
		signs("key1")
		ring.renewAt = time.Now()
		signs("key2")
		ring.renewAt, broken = time.Now(), true
		signs("key2")
		ring.renewAt, ring.current.Expiration = time.Now(), time.Now()
		if _, err := s.Sign(t.Context(), remote.Need{Name: "s3://abc/k"}); !testfacts.States(err, "instance-role") {
			t.Error(err)
		}
	}
}

func FuzzProfiles(f *testing.F) {
	f.Add("[profile a]\ns3 =\n  b = c\nd: e\n[")
	f.Fuzz(func(t *testing.T, text string) {
		sections, _ := parseSections([]byte(text)) // an error leaves none
		for _, section := range sections {
			for key, value := range section {
				if strings.Contains(key, "\n") || value == "" {
					t.Errorf("%q = %q", key, value)
				}
			}
		}
	})
}
