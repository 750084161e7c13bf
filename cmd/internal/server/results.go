package server

import (
	"cmp"
	"context"
	"encoding/json"
	"mime"
	"net/http"
	"os"
	"path"
	"strings"
	"time"

	"halorun/cmd/internal/server/store"
	"halorun/internal/raster"
	"halorun/internal/storage/local"
)

// result answers with the result of one image, or a part of it.
func (s *Server) result(w http.ResponseWriter, r *http.Request) error {
	j, i, err := s.doneImage(r)
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "private, no-cache")
	return s.sendResult(w, r, j, i)
}

// sendResult answers with the result of a finished image.
func (s *Server) sendResult(w http.ResponseWriter, r *http.Request, j *store.Job, i int) error {
	p := j.Images[i]
	f, format, err := s.openResult(j, i)
	if err != nil {
		return err
	}
	defer f.Close()
	w.Header().Set("ETag", p.End.ETag)
	setRemarks(w.Header(), p.End.Remarks)
	return s.send(w, r, f, p.Name, format)
}

// openResult opens the result of a finished image, and returns its format.
func (s *Server) openResult(j *store.Job, i int) (f *os.File, format string, err error) {
	var o order
	if err := json.Unmarshal(j.Order, &o); err != nil {
		return nil, "", err
	}
	if f, err = os.Open(s.Store.Result(j.Images[i].End.Result)); err != nil {
		return nil, "", err
	}
	if o = *o.forName(j.Images[i].Name); o.Format == "" { // that of the input
		o.Format = raster.FormatIn(local.Read(context.Background(), f), raster.Options{})
		if named, _ := raster.FormatOf(j.Images[i].Name); o.Format == "pnm" && named == kindOfPNM(f) && strings.Contains(j.Images[i].Name, "/") {
			o.Format = named // in a folder, a.pgm keeps its name while it is grey; elsewhere clients expect a.pnm
		}
	}
	return f, o.Format, nil
}

// kindOfPNM returns the narrowest format of a PNM file.
func kindOfPNM(f *os.File) string {
	var magic [2]byte
	_, _ = f.ReadAt(magic[:], 0) // sending the file reports the error
	return cmp.Or(map[string]string{"P5": "pgm", "P6": "ppm"}[string(magic[:])], "pnm")
}

// send answers with a result of the image with the given name.
func (s *Server) send(w http.ResponseWriter, r *http.Request, f *os.File, name, format string) error {
	return s.sendAs(w, r, f, resultName(name, format), format)
}

// sendAs answers with a file, or with the ranges that the client asks for.
func (s *Server) sendAs(w http.ResponseWriter, r *http.Request, f *os.File, name, format string) error {
	st, err := f.Stat()
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", cmp.Or(raster.Named(format).MediaType, "application/octet-stream"))
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": path.Base(name)}))
	s.Limits.pace(w).writing(st.Size())
	answer := &foreign{ResponseWriter: w}
	http.ServeContent(answer, r, "", time.Time{}, f)
	if answer.status == http.StatusRequestedRangeNotSatisfiable {
		return problemf(answer.status, "no such range; the result has %d bytes", st.Size())
	}
	return answer.failure()
}

// resultName returns an image's name with the extension of the result's format.
func resultName(name, format string) string {
	f := raster.Named(format)
	stem, end := raster.SplitName(name, raster.Output{Format: format}.InChunks())
	if f.Fits(strings.TrimPrefix(end, ".")) {
		return name
	}
	return stem + "." + f.Extension()
}
