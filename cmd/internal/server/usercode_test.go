package server

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"halorun/cmd/internal/server/store"
	"halorun/internal/recipe"
	"halorun/kernels"
)

var codeOps = []string{"exec:command=cat,type=uint8,bands=3", " Python:file=@m.py", "python:file=/m.py#" + strings.Repeat("0", 64)}

func TestRequestsRunNoCode(t *testing.T) {
	s, in := start(t, t.TempDir(), nil), testImage(t, 1)
	id := s.upload("a.png", in, len(in))
	for _, op := range codeOps {
		query := "?op=gray&op=" + url.QueryEscape(op)
		s.do("POST", "/v1/convert"+query, in).want(t, 400, "code")
		s.do("POST", "/v1/jobs"+query, in).want(t, 400, "code")
		s.do("GET", "/v1/uploads/"+id+"/size"+query, nil).want(t, 400, "code")
		s.do("GET", "/v1/uploads/"+id+"/preview"+query, nil).want(t, 400, "code")
		body, kind := form(t, [][2]string{{"op", op}}, in)
		s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, 400, "code")
	}
	s.do("GET", "/v1/ops/python/example", nil).want(t, 404)
	for _, path := range []string{"/v1/ops", "/v1/openapi.json"} {
		if body := s.do("GET", path, nil).want(t, 200).body; bytes.Contains(body, []byte(`"python`)) || bytes.Contains(body, []byte(`"exec`)) {
			t.Errorf("%s lists python or exec", path)
		}
	}
}

// TestStoredJobsRunNoCode starts a server whose data folder has jobs that no request could have made.
func TestStoredJobsRunNoCode(t *testing.T) {
	dir, in := t.TempDir(), testImage(t, 1)
	kept, err := store.Open(dir)
	must(t, err)
	sum, id := sha256.Sum256(in), strings.Repeat("a", 32)
	j := &store.Job{ID: id, Created: time.Now(), Images: []store.Image{{Name: "a.png", Bytes: int64(len(in)), Sum: sum[:], State: store.Waiting}}}
	j.Order, err = json.Marshal(order{Recipe: recipe.Recipe{Ops: codeOps[:1]}})
	must(t, err)
	must(t, os.WriteFile(kept.Input(id, 0), in, 0o600))
	must(t, kept.Accept(j))
	must(t, kept.Close())

	s := start(t, dir, nil)
	for {
		j, next := s.Store.Follow(id)
		if end := j.Images[0].End; end == nil {
			<-next.C
		} else if !strings.Contains(end.Error, "code") {
			t.Fatalf("the picture ended with %+v", end)
		} else {
			return
		}
	}
}

func TestServerDecodesNoPixelsOfARequest(t *testing.T) {
	const logo = "iVBORw0KGgoAAAANSUhEUgAAAAIAAAACCAYAAABytg0kAAAAF0lEQVQI12P4__9_AxD_Z2FgYGgAYgYAZ1gH_sHYqpoAAAAASUVORK5CYII"
	if got := light(kernels.MustParse("trim", "invert", "overlay:picture="+logo)); len(got) != 1 {
		t.Errorf("the server itself inspects %q", got)
	}
}
