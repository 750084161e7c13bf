package s3

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// storeOf returns a store whose requests all end in handler, and its warnings.
func storeOf(t *testing.T, env string, handler http.HandlerFunc) (*remote.Store, *service, *[]string) {
	client, warnings := web.New(), new([]string)
	client.Transport = handled(handler)
	client.Notify = func(text string) { *warnings = append(*warnings, text) }
	s, err := New(client, "", variables(someKeys+"AWS_REGION=eu-west-1 "+env))
	if err != nil {
		t.Fatal(err)
	}
	return remote.New(client, func(context.Context, string) (remote.Service, error) { return s, nil }), s.(*service), warnings
}

// accept answers any request as if it had worked.
func accept(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("ETag", `"e"`)
	switch query := r.URL.Query(); {
	case query.Has("uploads"):
		fmt.Fprint(w, "<InitiateMultipartUploadResult><UploadId>i</UploadId></InitiateMultipartUploadResult>")
	case query.Has("uploadId") && r.Method == http.MethodGet:
		fmt.Fprint(w, "<ListPartsResult>")
		for i, size := range []int{8, 9, 1} {
			fmt.Fprintf(w, "<Part><PartNumber>%d</PartNumber><ETag>e</ETag><Size>%d</Size></Part>", i+1, size)
		}
		fmt.Fprint(w, "</ListPartsResult>")
	}
}

func put(t *testing.T, s *remote.Store, name string) error {
	_, err := s.Put(t.Context(), name, 1, storage.Bytes([]byte{1}), remote.Condition{})
	return err
}

// Each bucket's name is that of its region.
func TestBucketsInOtherRegions(t *testing.T) {
	misdirected := 0
	store, s, _ := storeOf(t, "", func(w http.ResponseWriter, r *http.Request) {
		region, host, _ := strings.Cut(r.URL.Host, ".")
		if host == "s3."+region+".amazonaws.com" && strings.Contains(r.URL.Query().Get("X-Amz-Credential")+r.Header.Get("Authorization"), "/"+region+"/") {
			accept(w, r)
			return
		}
		misdirected++
		w.Header().Set(regionHeader, region)
		refuse(w, http.StatusMovedPermanently, "PermanentRedirect")
	})
	for range 2 {
		_, _, err := store.Get(t.Context(), "s3://us-west-2/k", 9)
		if err = errors.Join(err, put(t, store, "s3://eu-west-1/k"), put(t, store, "s3://ap-east-1/k"), s.CheckWrite(t.Context(), "s3://sa-east-1/k")); err != nil || misdirected != 5 {
			t.Error(err, misdirected)
		}
	}
}

func TestConditionsAreSigned(t *testing.T) {
	conditions := 0
	store, _, _ := storeOf(t, "", func(w http.ResponseWriter, r *http.Request) {
		for _, header := range []string{"if-match", "if-none-match"} {
			sent := r.Header.Get(header) != ""
			if sent != strings.Contains(r.URL.Query().Get("X-Amz-SignedHeaders"), header) {
				t.Errorf("%s %s with %v", r.Method, r.URL, r.Header)
			}
			if sent {
				conditions++
			}
		}
		refuse(w, http.StatusForbidden, "AccessDenied")
	})
	for _, c := range []remote.Condition{{}, {Absent: true}, {Tag: "e"}} {
		_, _ = store.Put(t.Context(), "s3://abc/k", 0, nil, c)
	}
	object := store.OpenKnown(storage.Info{Name: "s3://abc/k", Size: 9, Version: storage.Version{Tag: "e"}})
	defer object.Close()
	_, _ = object.ReadAt(t.Context(), 0, make([]byte, 9))
	if conditions != 6 { // each gets a second signature
		t.Error(conditions, "conditions were sent")
	}
}

func TestDemandedEncryption(t *testing.T) {
	for _, c := range []struct {
		env, usual, demand string
		warnings           int
		fact               string
	}{
		{demand: "AES256", warnings: 1},
		{demand: "aws:kms", warnings: 1},
		{usual: "<SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>key</KMSMasterKeyID>", demand: "aws:kmskey"},
		{usual: "<SSEAlgorithm>unheard</SSEAlgorithm>", demand: "AES256", warnings: 1},
		{env: keyVariable + "=key", demand: "aws:kmskey"},
		{demand: "aws:kmskey", fact: keyVariable},
	} {
		store, s, warnings := storeOf(t, c.env, func(w http.ResponseWriter, r *http.Request) {
			asked := r.Header.Get("X-Amz-Server-Side-Encryption") + r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
			switch query := r.URL.Query(); {
			case query.Has("encryption"):
				fmt.Fprintf(w, "<C><Rule><ApplyServerSideEncryptionByDefault>%s</ApplyServerSideEncryptionByDefault></Rule></C>", c.usual)
			case query.Has("uploadId"):
				accept(w, r)
			case asked == "unheard":
				t.Error("an unknown encryption was asked for")
			case asked != c.demand, r.Method == http.MethodPut && !strings.Contains(query.Get("X-Amz-SignedHeaders"), "encryption"):
				refuse(w, http.StatusForbidden, "AccessDenied")
			default:
				accept(w, r)
			}
		})
		_, begun := s.Begin(t.Context(), "s3://parts/k", "")
		for _, err := range []error{begun, put(t, store, "s3://parts/k"), put(t, store, "s3://whole/k")} {
			if c.fact == "" && err != nil || c.fact != "" && !testfacts.States(err, c.fact) || len(*warnings) != c.warnings {
				t.Errorf("%+v: %v, %q", c, err, *warnings)
			}
		}
	}
}

func TestMissingKMSRight(t *testing.T) {
	store, s, _ := storeOf(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("uploads") {
			accept(w, r)
			return
		}
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code><Message>hush is not authorized to perform: kms:Decrypt on arn:aws:kms:r:1:key/k</Message></Error>")
	})
	_, begun := s.Begin(t.Context(), "s3://abc/k", "")
	_, read := store.Describe(t.Context(), "s3://abc/k")
	for _, err := range []error{begun, read} {
		if !testfacts.States(err, "kms:Decrypt") || !errors.Is(err, fs.ErrPermission) || strings.Contains(err.Error(), "hush") {
			t.Error(err)
		}
	}
}

func TestEqualPartsUnlessKnown(t *testing.T) {
	for server, equal := range map[string]bool{"cloudflare": true, "": true, "MinIO": false} {
		aborted := false
		store, s, _ := storeOf(t, "AWS_ENDPOINT_URL=http://store.test", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Server", server)
			aborted = aborted || r.Method == http.MethodDelete
			switch {
			case aborted && r.Method == http.MethodGet:
				aborted = false
				refuse(w, http.StatusNotFound, "NoSuchUpload")
			case r.Method == http.MethodPost && r.URL.Query().Has("uploadId"):
				refuse(w, http.StatusBadRequest, "InvalidPart")
			default:
				accept(w, r)
			}
		})
		begin := func() (draft string, equal bool) {
			target, err := store.Create(t.Context(), "s3://abc/k", storage.Options{})
			if err != nil {
				t.Fatal(err)
			}
			w, _ := store.Write(t.Context(), target.Draft())
			defer w.Close()
			return target.Draft(), w.(storage.PartWriter).Limits().Equal
		}
		draft, got := begin()
		if got != equal {
			t.Errorf("%q: equal parts: %t", server, got)
		}
		// If the server's name has misled, the job can be resumed.
		_ = s.Complete(t.Context(), remote.Upload{Name: "s3://abc/k", ID: "m.i"}, []storage.Part{{Number: 1, Size: 8}, {Number: 2, Size: 9}})
		_, err := store.Create(t.Context(), "s3://abc/k", storage.Options{Resume: draft})
		if _, got = begin(); !errors.Is(err, storage.ErrNoDraft) || !got {
			t.Errorf("%q: %v, equal parts: %t", server, err, got)
		}
	}
}

func TestPurgeSparesOthers(t *testing.T) {
	var removed []string
	_, s, _ := storeOf(t, "", func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			body, _ := io.ReadAll(r.Body)
			_, objects, _ := strings.Cut(string(body), "</Quiet>")
			removed = append(removed, objects)
			fmt.Fprint(w, "<DeleteResult/>")
			return
		}
		fmt.Fprint(w, `<ListVersionsResult><DeleteMarker><Key>j/a</Key><VersionId>2</VersionId></DeleteMarker>
			<Version><Key>j/a</Key><VersionId>1</VersionId></Version><Version><Key>j/other</Key><VersionId>1</VersionId></Version>
			<Version><Key>j/b</Key><VersionId>1</VersionId><IsLatest>true</IsLatest></Version></ListVersionsResult>`)
	})
	err := s.Purge(t.Context(), "s3://abc/j", func(name string) bool { return name != "s3://abc/j/other" })
	const batch = "<Object><Key>j/a</Key><VersionId>%d</VersionId></Object></Delete>"
	if err != nil || strings.Join(removed, "") != fmt.Sprintf(batch+batch, 1, 2) {
		t.Error(err, removed)
	}
}

func TestKeysFromAWS(t *testing.T) {
	folder := t.TempDir()
	script := "#!/bin/sh\necho \"{\\\"AccessKeyId\\\": \\\"$4\\\", \\\"SecretAccessKey\\\": \\\"hush\\\"}\"\n"
	if err := os.WriteFile(filepath.Join(folder, "aws"), []byte(script), 0o777); err != nil {
		t.Fatal(err)
	}
	for _, profile := range []string{"sso", "role"} {
		_, s, _ := storeOf(t, homeWithProfiles(t)+"AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY= AWS_PROFILE="+profile+" PATH="+folder, noRequests(t))
		if k, err := s.keys.get(t.Context()); err != nil || k.AccessKeyID != profile {
			t.Error(k.AccessKeyID, err)
		}
	}
	_, _, warnings := storeOf(t, "AWS_CREDENTIAL_EXPIRATION="+time.Now().Add(time.Hour).Format(time.RFC3339), noRequests(t))
	if len(*warnings) != 1 || !strings.Contains((*warnings)[0], "AWS_PROFILE") {
		t.Error(*warnings)
	}
}

// The source of the keys fails together with the store, and the keys expire meanwhile.
func TestKeysExpireDuringOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var downUntil time.Time
		store, s, _ := storeOf(t, "", func(w http.ResponseWriter, r *http.Request) {
			expiry, _ := time.Parse(time.RFC3339, r.Header.Get("X-Amz-Security-Token"))
			switch {
			case time.Now().Before(downUntil):
				refuse(w, http.StatusServiceUnavailable, "SlowDown")
			case time.Now().After(expiry):
				refuse(w, http.StatusBadRequest, "ExpiredToken")
			default:
				accept(w, r)
			}
		})
		s.keys = &keyring{waiter: store.Client(), fetch: func(context.Context) (keys, error) {
			if time.Now().Before(downUntil) {
				return keys{}, errors.New("no answer")
			}
			expiry := time.Now().Add(5 * time.Minute)
			return keys{"id", "hush", expiry.Format(time.RFC3339), expiry}, nil
		}}
		err := s.CheckWrite(t.Context(), "s3://abc/k")
		store.Wait(t.Context(), nil, false)
		downUntil = time.Now().Add(10 * time.Minute)
		if err = errors.Join(err, s.CheckWrite(t.Context(), "s3://abc/k")); err != nil {
			t.Error(err)
		}
	})
}
