package server

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"

	"halorun/cmd/internal/server/store"
)

// received is an image that a client has sent.
type received struct {
	name   string // as the client calls it
	folder string // comes before the name in a ZIP, and ends with a slash
	bytes  int64
	sum    []byte // SHA-256
	upload string // its ID, if the image was one
}

// admitBody reserves what the body of a request takes until release is called, or returns a problem.
func (s *Server) admitBody(r *http.Request) (release func(), err error) {
	size := expected(r)
	if release, err = s.admission.admit(clientOf(r.Context()), amount{requests: 1, bytes: size}); err != nil {
		return nil, err
	}
	if err := s.checkSpace(size); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// firstOnly makes receive write the first image to path, and fail at the second one.
func firstOnly(path string) func(i int) string {
	return func(i int) string {
		if i > 0 {
			return "" // cannot be created
		}
		return path
	}
}

// receive reads the body of a request: an image, or a form with parameters and any number of
// images. Parameters may also stand in the address. Image i is written to pathOf(i).
func (s *Server) receive(w http.ResponseWriter, r *http.Request, pathOf func(i int) string) (v url.Values, all []received, err error) {
	if v, err = queryOf(r); err != nil {
		return nil, nil, err
	}
	body := &paced{Reader: r.Body, pace: s.Limits.pace(w), checkSpace: s.checkSpace}
	defer body.received()
	kind, attributes, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if kind == "multipart/form-data" {
		return s.receiveForm(w, multipart.NewReader(body, attributes["boundary"]), v, pathOf)
	}
	if r.ContentLength > s.Limits.Bytes { // so nobody sends it in vain
		return nil, nil, &http.MaxBytesError{Limit: s.Limits.Bytes}
	}
	one, err := s.save(w, body, pathOf(0))
	one.folder, one.name = splitName(fileNameIn(r.Header.Get("Content-Disposition")))
	if err == nil && one.bytes == 0 && v.Has(uploadParam) {
		return v, nil, os.Remove(pathOf(0))
	}
	return v, []received{one}, err
}

// fileNameIn returns the file name in a Content-Disposition. Part.FileName would drop its folders.
func fileNameIn(disposition string) string {
	_, attributes, _ := mime.ParseMediaType(disposition)
	return attributes["filename"]
}

// queryOf returns the parameters in the address of a request.
func queryOf(r *http.Request) (url.Values, error) {
	v, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		err = problemf(http.StatusBadRequest, "the URL has a wrong escape or separator")
	}
	return v, err
}

// parameters returns the parameters in the address of a request, and in its form if it has one.
func (s *Server) parameters(w http.ResponseWriter, r *http.Request) (url.Values, error) {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return queryOf(r)
	}
	v, images, err := s.receive(w, r, func(int) string { return "" })
	if len(images) > 0 {
		return nil, problemf(http.StatusBadRequest, "send a form that has parameters and no image")
	}
	return v, err
}

func (s *Server) receiveForm(w http.ResponseWriter, form *multipart.Reader, v url.Values, pathOf func(i int) string) (url.Values, []received, error) {
	var all []received
	text := int64(store.MaxOrder) // bytes of parameters that may follow
	for {
		part, err := form.NextPart()
		if errors.Is(err, io.EOF) {
			return v, all, nil
		}
		if wrong := new(problem); errors.As(err, &wrong) || isDiskFull(err) || errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, all, err
		}
		if err != nil {
			return nil, all, problemf(http.StatusBadRequest, "the form is incomplete or damaged")
		}
		if name := fileNameIn(part.Header.Get("Content-Disposition")); name != "" {
			if len(all) >= s.Limits.ClientImages {
				return nil, all, exceeded(http.StatusRequestEntityTooLarge, "pictures", 0, "more than %d images", s.Limits.ClientImages)
			}
			one, err := s.save(w, part, pathOf(len(all)))
			one.folder, one.name = splitName(name)
			all = append(all, one)
			if err != nil {
				return nil, all, err
			}
			continue
		}
		b, err := io.ReadAll(http.MaxBytesReader(w, part, text))
		if err != nil {
			return nil, all, err
		}
		text -= int64(len(b)+len(part.FormName())) + 1
		if text < 0 {
			return nil, all, exceeded(http.StatusRequestEntityTooLarge, "parameters", 0, "the parameters are longer than %d bytes", store.MaxOrder)
		}
		v.Add(part.FormName(), string(b))
	}
}

// save writes an image to a new file.
func (s *Server) save(w http.ResponseWriter, r io.Reader, path string) (one received, err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return one, err
	}
	sum := sha256.New()
	one.bytes, err = io.Copy(io.MultiWriter(f, sum), http.MaxBytesReader(w, io.NopCloser(r), s.Limits.Bytes))
	one.sum = sum.Sum(nil)
	return one, errors.Join(err, f.Close())
}

// paced is a body whose client must keep the pace.
type paced struct {
	io.Reader
	*pace
	checkSpace func(bytes int64) error // asked before each stretch of the body
	n          int64
}

const stretch = 64 << 20 // bytes

func (p *paced) Read(b []byte) (int, error) {
	p.reading(p.n)
	n, err := p.Reader.Read(b)
	if before := p.n / stretch; (p.n+int64(n))/stretch > before {
		if full := p.checkSpace(stretch); full != nil {
			return 0, full
		}
	}
	p.n += int64(n)
	if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, os.ErrDeadlineExceeded) {
		err = fmt.Errorf("%w: %w", io.ErrUnexpectedEOF, err) // such as a damaged chunk
	}
	return n, err
}

// expected returns the size of a request's body, or a guess.
func expected(r *http.Request) int64 {
	if r.ContentLength < 0 {
		return stretch
	}
	return r.ContentLength
}

// cleanName returns the last element of a name, which may be a path of Windows, for messages and
// downloads.
func cleanName(name string) string {
	name = path.Base(strings.ReplaceAll(strings.ToValidUTF8(name, "_"), `\`, "/"))
	name = strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == '/' {
			return '_'
		}
		return r
	}, name)
	if len(name) > store.MaxName {
		end := path.Ext(name)
		if len(end) > 10 {
			end = ""
		}
		name = strings.ToValidUTF8(name[:store.MaxName-len(end)], "") + end
	}
	if name == "." || name == ".." || name == "_" || name == "" {
		return "picture"
	}
	return name
}
