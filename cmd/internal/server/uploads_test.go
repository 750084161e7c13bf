package server

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

const tusVersion = "1.0.0"

// upload begins an upload, sends the first bytes of its content, and returns its ID.
func (s *service) upload(name string, content []byte, received int) string {
	s.t.Helper()
	path := s.do("POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", strconv.Itoa(len(content)),
		"Upload-Metadata", "filename "+base64.StdEncoding.EncodeToString([]byte(name))).want(s.t, 201).Header.Get("Location")
	s.do("PATCH", path, content[:received], "Tus-Resumable", tusVersion, "Upload-Offset", "0", "Content-Type", "application/offset+octet-stream").want(s.t, 204)
	return path[strings.LastIndex(path, "/")+1:]
}

// TestUpload uploads an image in two parts, with a restart of the server between them.
func TestUpload(t *testing.T) {
	dir, in := t.TempDir(), testImage(t, 3)
	first := start(t, dir, nil)
	a := first.do("POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", fmt.Sprint(len(in)), "Upload-Metadata", "filename cGhvdG8ucG5n").want(t, 201)
	path := a.Header.Get("Location")
	id, ok := strings.CutPrefix(path, "/v1/uploads/")
	if !ok {
		t.Fatalf("location %q", path)
	}
	patch := func(s *service, from, to int) answered {
		return s.do("PATCH", path, in[from:to], "Tus-Resumable", tusVersion, "Upload-Offset", fmt.Sprint(from), "Content-Type", "application/offset+octet-stream")
	}
	patch(first, 0, 100).want(t, 204)
	first.do("POST", "/v1/jobs?upload="+id, nil).want(t, 409, "100")
	first.end()

	s := start(t, dir, nil)
	if offset := s.do("HEAD", path, nil, "Tus-Resumable", tusVersion).want(t, 200).Header.Get("Upload-Offset"); offset != "100" {
		t.Errorf("offset %s after a restart, want 100", offset)
	}
	patch(s, 50, 100).want(t, 409, "HEAD")
	s.do("POST", "/v1/uploads", nil, "Upload-Length", "5").want(t, 412, "Tus-Resumable: 1.0.0")
	patch(s, 100, len(in)).want(t, 204)
	for _, op := range []string{"invert", "gray"} { // an upload serves many jobs
		var j jobView
		s.do("POST", "/v1/jobs?op="+op+"&upload="+id, nil).want(t, 202).json(t, &j)
		j = s.waitFor(j.ID)
		if a := s.do("GET", "/v1/jobs/"+j.ID+"/pictures/0", nil).want(t, 200); !bytes.Equal(a.body, expectedResult(t, in, "png", op)) || j.Images[0].Name != "photo.png" {
			t.Errorf("%s: wrong result of %+v", op, j)
		}
	}
	s.do("GET", path, nil).want(t, 405) // no downloads
	s.do("DELETE", path, nil, "Tus-Resumable", tusVersion).want(t, 204)
	s.do("HEAD", path, nil, "Tus-Resumable", tusVersion).want(t, 404)
	s.do("POST", "/v1/jobs?upload="+id, nil).want(t, 400, id)
}

// TestUploadsAreOwned checks that clients cannot reach the uploads of others, nor other files.
func TestUploadsAreOwned(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Tokens = twoClients(t) })
	s.token = adasToken
	path := s.do("POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", "5", "Upload-Metadata", "owner Ym9i").want(t, 201).Header.Get("Location")
	s.do("HEAD", path, nil, "Tus-Resumable", tusVersion).want(t, 200)
	s.token = bobsToken
	for _, path := range []string{path, "/v1/uploads/..%2Fjournal-1", "/v1/uploads/%2e%2e%2fuploads%2f" + path[len("/v1/uploads/"):]} {
		s.do("HEAD", path, nil, "Tus-Resumable", tusVersion).want(t, 404)
		s.do("DELETE", path, nil, "Tus-Resumable", tusVersion).want(t, 404)
		s.do("PATCH", path, []byte("x"), "Tus-Resumable", tusVersion, "Upload-Offset", "0", "Content-Type", "application/offset+octet-stream").want(t, 404)
	}
	s.do("POST", "/v1/jobs?upload="+path[len("/v1/uploads/"):], nil).want(t, 400)
	a := s.do("OPTIONS", "/v1/uploads", nil, "Origin", s.url).want(t, 200)
	for name := range a.Header {
		if strings.HasPrefix(name, "Access-Control-") {
			t.Errorf("header %s lets other sites in", name)
		}
	}
}

// TestUploadLimits checks that uploads count as images that the server keeps.
func TestUploadLimits(t *testing.T) {
	s := start(t, t.TempDir(), func(c *Config) { c.Limits.ClientBytes, c.Limits.Bytes = 100, 90 })
	create := func(size int) answered {
		return s.do("POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", fmt.Sprint(size))
	}
	create(91).want(t, 413, `"limit":"bytes"`)
	path := create(60).want(t, 201).Header.Get("Location")
	if a := create(60).want(t, 429, `"limit":"stored bytes"`); a.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	s.do("DELETE", path, nil, "Tus-Resumable", tusVersion).want(t, 204)
	create(60).want(t, 201)
	if err := s.expireUploads(time.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	create(60).want(t, 201)
}
