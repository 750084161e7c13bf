package worker

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"halorun/internal/storage"
)

// Image is what the function group_files of a Reader says about an image of one or more files.
type Image struct {
	Name  string          // like that of a file; the output is named after it
	Dir   string          // the innermost folder that has all Files
	Files []string        // absolute paths, or addresses
	Error string          `json:",omitempty"` // says why the image cannot be read
	More  json.RawMessage // the other keys, which only load knows
}

// Images are the series of one input. The first file of the first one is its root.
type Images struct {
	All []Image
	Sum string // of All; an interpreter gets All once, and then only this
}

// NewImages returns Images with their Sum. all must not be empty.
func NewImages(all ...Image) *Images {
	text, _ := json.Marshal(all) // it has come from JSON
	return &Images{All: all, Sum: fmt.Sprintf("%x", sha256.Sum256(text))}
}

// Root returns the file that stands for all others.
func (m *Images) Root() string { return m.All[0].Files[0] }

// Files returns the paths of all files. A path may occur more than once.
func (m *Images) Files() (paths []string) {
	for _, image := range m.All {
		paths = append(paths, image.Files...)
	}
	return paths
}

// GroupsFiles reports whether the Reader has the function group_files. r may be nil.
// It needs no interpreter, since the answer decides what kind of job a command is.
func (r *Reader) GroupsFiles() bool {
	const start = "\ndef group_files("
	return r != nil && (bytes.HasPrefix(r.Source, []byte(start[1:])) || bytes.Contains(r.Source, []byte(start)))
}

// ReadsHeaders reports whether GroupFiles takes the results of Headers. r may be nil.
func (r *Reader) ReadsHeaders() bool {
	return r != nil && r.Name == "dicom"
}

// Headers returns a list in JSON, with what GroupFiles needs to know about each file. root is the
// first file, and links to the others.
func (r *Reader) Headers(root storage.File, files []string) (headers json.RawMessage, _ error) {
	own, err := r.forMany(files).Through(root, files[0])
	if err == nil {
		err = own.askJSON(root.Context, &question{Name: files[0], HeadersOf: files}, &headers)
	}
	return headers, err
}

// GroupFiles sorts files with absolute names into images. Any of their headers may be missing.
// Errors are as for Pool.Call.
func (r *Reader) GroupFiles(ctx context.Context, files []string, headers []json.RawMessage) (all []Image, _ error) {
	own, release := r.forMany(files).Holding()
	defer release()
	hasAddresses := slices.ContainsFunc(files, storage.IsAddress)
	own.served = hasAddresses && r.takesFileObjects()
	q := &question{Name: storage.Dir(files[0]), Files: files, Headers: headers}
	err := own.askJSON(ctx, q, &all)
	usable := Images{All: slices.DeleteFunc(slices.Clone(all), func(image Image) bool { return image.Error != "" })}
	if !hasAddresses || own.served || len(usable.Files()) >= len(files) {
		return all, err
	}

	// The function may have left out what it could not open.
	if err := own.copy(ctx, files[0], func() ([]string, int64, error) { return files, 0, nil }); err != nil {
		return nil, err
	}
	err = own.askJSON(ctx, q, &all)
	return all, err
}

// forMany returns a Reader that has its Timeout for each of some files.
func (r *Reader) forMany(files []string) *Reader {
	patient := *r
	patient.Timeout = time.Duration(min(float64(r.Timeout)*float64(len(files)), 1<<62))
	return &patient
}

// With returns a Reader that opens the root of images as those images. If images is nil, it returns r.
func (r *Reader) With(images *Images) *Reader {
	if images == nil {
		return r
	}
	with := *r
	with.Images = images
	return &with
}

// OfSeries returns a Reader whose arrays are those of a series, from 0.
func (r *Reader) OfSeries(n int) *Reader {
	of := *r
	of.series = n
	return &of
}

func (r *Reader) isRoot(file string) bool { return r.Images != nil && file == r.Images.Root() }
