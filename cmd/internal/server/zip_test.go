package server

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"io/fs"
	"mime/multipart"
	"path"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"

	"halorun/cmd/internal/server/store"
)

func TestZipKeepsFolders(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	query, content := "format=png", testImage(t, 1)
	for _, folder := range []string{"", "a.png", "trips/2023/", "trips/2024", "../trips/2024"} {
		a := s.do("POST", "/v1/uploads", content, "Tus-Resumable", tusVersion, "Upload-Length", strconv.Itoa(len(content)),
			"Content-Type", "application/offset+octet-stream", "Upload-Metadata", "filename YQ==,folder "+base64.StdEncoding.EncodeToString([]byte(folder)))
		query += "&upload=" + path.Base(a.want(t, 201).Header.Get("Location"))
	}
	var j jobView
	s.do("POST", "/v1/jobs?"+query, nil).want(t, 202).json(t, &j)
	j = s.waitFor(j.ID)
	wantInZip(t, s.do("GET", "/v1/jobs/"+j.ID+"/results.zip", nil).want(t, 200).body,
		"a-0.png", "a.png/a.png", "trips/2023/a.png", "trips/2024/a.png", "trips/2024/a-4.png")
	if got := s.do("GET", j.Images[2].Result, nil).Header.Get("Content-Disposition"); got != "attachment; filename=a.png" {
		t.Errorf("a single download is %s", got)
	}
}

func TestZipKeepsFoldersOfFileNames(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	var body bytes.Buffer
	form, content := multipart.NewWriter(&body), testImage(t, 1)
	for _, name := range []string{"a.png", "a.png/a.png", "x/y/a.png", `x\z\a.png`, "./x//y/a.png", "x/../../y/a.png", "/y/a.png", `C:\y\a.png`} {
		part, _ := form.CreateFormFile("picture", name) // a buffer never fails
		part.Write(content)
	}
	form.Close()
	a := s.do("POST", "/v1/uploads", content, "Tus-Resumable", tusVersion, "Upload-Length", strconv.Itoa(len(content)),
		"Content-Type", "application/offset+octet-stream", "Upload-Metadata", "filename "+base64.StdEncoding.EncodeToString([]byte("tus/a.png")))
	var j jobView
	s.do("POST", "/v1/jobs?upload="+path.Base(a.want(t, 201).Header.Get("Location")), body.Bytes(), "Content-Type", form.FormDataContentType()).want(t, 202).json(t, &j)
	for _, p := range s.waitFor(j.ID).Images {
		if p.Name != "a.png" { // clients may save the result under this name
			t.Errorf("picture %d is called %q", p.Number, p.Name)
		}
	}
	wantInZip(t, s.do("GET", "/v1/jobs/"+j.ID+"/results.zip", nil).want(t, 200).body,
		"a-0.png", "a.png/a.png", "x/y/a.png", "x/z/a.png", "x/y/a-4.png", "a-5.png", "a-6.png", "a-7.png", "tus/a.png")
}

func wantInZip(t *testing.T, b []byte, names ...string) {
	t.Helper()
	z, err := zip.NewReader(bytes.NewReader(b), int64(len(b)))
	if err == nil {
		err = fstest.TestFS(z, names...)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestResultKeepsTrueExtension(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	for name, want := range map[string]string{"f/a.pgm": "f/a.pgm", "f/a.ppm": "f/a.pnm", "a.pgm": "a.pnm"} {
		var j jobView
		folder, file := path.Split(name)
		a := s.do("POST", "/v1/uploads", []byte("P5 1 1 255 x"), "Tus-Resumable", tusVersion, "Upload-Length", "12", "Content-Type", "application/offset+octet-stream",
			"Upload-Metadata", "filename "+base64.StdEncoding.EncodeToString([]byte(file))+",folder "+base64.StdEncoding.EncodeToString([]byte(folder)))
		s.do("POST", "/v1/jobs?upload="+path.Base(a.want(t, 201).Header.Get("Location")), nil).want(t, 202).json(t, &j)
		s.waitFor(j.ID)
		s.do("GET", "/v1/jobs/"+j.ID+"/results.zip", nil).want(t, 200, want)
	}
}

func FuzzInFolder(f *testing.F) {
	for _, folder := range []string{"", "a/b/", "/a//./../b", `C:\a\.. \b`, "\xff\x00", strings.Repeat("ä/", 200)} {
		f.Add(folder, "a.png")
	}
	f.Fuzz(func(t *testing.T, folder, name string) {
		got := inFolder(folder, name)
		if !fs.ValidPath(got) || len(got) > store.MaxName || path.Base(got) != cleanName(name) || strings.ContainsAny(path.Dir(got), "\\:\x00") {
			t.Errorf("%q in %q becomes %q", name, folder, got)
		}
	})
}

func TestFoldersStayInsideAZip(t *testing.T) {
	for folder, want := range map[string]string{`a\b`: "a/b/x", "../a/.. /./b": "a/b/x", "C:/a": "C_/a/x"} {
		if got := inFolder(folder, "x"); got != want {
			t.Errorf("x in %s becomes %s, want %s", folder, got, want)
		}
	}
}
