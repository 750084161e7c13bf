package server

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"testing"
)

// strangeNames are names of files that must stay text wherever they appear.
var strangeNames = []string{`<script>alert("1")</script>.png`, "a\"b'c;d.png", "\u202egnp.exe", "Größe ×2 %41&amp;.png"}

type uploadsView struct{ Uploads []uploadView }

// TestListUploads checks that a client sees its own uploads and how much of each has arrived, after a
// restart, too.
func TestListUploads(t *testing.T) {
	dir := t.TempDir()
	withTokens := func(c *Config) { c.Tokens = twoClients(t) }
	s := start(t, dir, withTokens)
	s.token = adasToken
	for i, name := range strangeNames {
		s.upload(name, make([]byte, 10), i)
	}
	var before, after, others uploadsView
	s.do("GET", "/v1/uploads", nil).want(t, 200).json(t, &before)
	for i, u := range before.Uploads {
		if got, want := fmt.Sprint(u.Name, u.Bytes, u.Received), fmt.Sprint(cleanName(strangeNames[i]), 10, i); got != want || u.Created.IsZero() {
			t.Errorf("upload %d: %+v", i, u)
		}
	}
	if len(before.Uploads) != len(strangeNames) {
		t.Errorf("%d uploads", len(before.Uploads))
	}
	s.end()
	s = start(t, dir, withTokens)
	s.token = bobsToken
	s.do("GET", "/v1/uploads", nil).want(t, 200).json(t, &others)
	if len(others.Uploads) > 0 {
		t.Errorf("bob sees %+v", others)
	}
	s.token = adasToken
	s.do("GET", "/v1/uploads", nil).want(t, 200).json(t, &after)
	if !reflect.DeepEqual(before, after) {
		t.Errorf("after a restart: %+v, before: %+v", after, before)
	}
	s.do("DELETE", "/v1/uploads/"+after.Uploads[0].ID, nil, "Tus-Resumable", tusVersion).want(t, 204)
	s.do("GET", "/v1/uploads", nil).want(t, 200).json(t, &after)
	if !reflect.DeepEqual(before.Uploads[1:], after.Uploads) {
		t.Errorf("after a deletion: %+v", after)
	}
}

// TestFailedUpload checks that an upload does not count for its client if the disk has refused it.
func TestFailedUpload(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	dir := s.Store.Uploads()
	if err := errors.Join(os.Remove(dir), os.WriteFile(dir, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	s.do("POST", "/v1/uploads", nil, "Tus-Resumable", tusVersion, "Upload-Length", "10").want(t, 500)
	if images, bytes := s.uploaded.usage(anyone); images != 0 || bytes != 0 {
		t.Errorf("%d pictures with %d bytes count", images, bytes)
	}
}
