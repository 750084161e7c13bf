package zarr

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/notice"
)

// File is an open file of a Zarr.
type File struct {
	*io.SectionReader
	io.Closer
	// Version is comparable, and differs for all files that may differ in content. It is nil if that is unknown.
	Version any
}

// Opener opens a file by its path within a Zarr. The error for a missing file is fs.ErrNotExist.
type Opener func(name string) (File, error)

// RootFiles are the names of the files that describe a Zarr.
var RootFiles = []string{"zarr.json", ".zattrs", ".zarray", ".zgroup"}

// maxJSON is the most bytes of a file of metadata. Consolidated metadata of plates has some megabytes.
const maxJSON = 32 << 20

// unsupportedError reports a feature that Halorun cannot read, as opposed to a damaged Zarr.
type unsupportedError struct{ error }

func (e unsupportedError) Unwrap() error { return e.error }

func unsupportedf(format string, args ...any) error {
	return unsupportedError{notice.Errorf("unsupported "+format, args...)}
}

// readError is an error of the store.
type readError struct{ error }

func (e readError) Unwrap() error { return e.error }

// inFile adds the name of a file to an error. It leaves out a PathError, which callers would take
// to be about the root file.
func inFile(name string, err error) error {
	var system *fs.PathError
	switch {
	case err == nil:
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("damaged Zarr: %s is missing", name)
	case errors.As(err, &system):
		return fmt.Errorf("cannot %s %s: %w", system.Op, name, system.Err)
	case errors.As(err, new(unsupportedError)), errors.As(err, new(readError)):
		return fmt.Errorf("%s: %w", name, err)
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("damaged Zarr: %s: its data ends too early", name)
	}
	return fmt.Errorf("damaged Zarr: %s: %w", name, err)
}

// storeReader marks the errors of a file as those of the store.
type storeReader struct{ io.ReaderAt }

func (r storeReader) ReadAt(b []byte, at int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(b, at)
	if err != nil && err != io.EOF {
		err = readError{err}
	}
	return n, err
}

func (open Opener) file(name string) (File, error) {
	f, err := open(name)
	if err != nil {
		return f, readError{err}
	}
	f.SectionReader = io.NewSectionReader(storeReader{f.SectionReader}, 0, f.Size())
	return f, nil
}

func readAt(src io.ReaderAt, b []byte, at int64) error {
	if n, err := src.ReadAt(b, at); n < len(b) {
		return err
	}
	return nil
}

// readJSON also accepts NaN and Infinity, which Python writes without quotes.
func readJSON(src *io.SectionReader, v any) error {
	if src.Size() > maxJSON {
		return unsupportedf("metadata of %d bytes; the maximum is %d", src.Size(), maxJSON)
	}
	text := make([]byte, src.Size())
	if err := readAt(src, text, 0); err != nil {
		return err
	}
	if !json.Valid(text) {
		text = quoteNonFinite(text)
	}
	err := json.Unmarshal(text, v)
	if wrong := new(json.UnmarshalTypeError); errors.As(err, &wrong) {
		return fmt.Errorf("%q cannot be %.40s", wrong.Field, wrong.Value)
	}
	return err
}

// textsAndNonFinite matches texts, too, since they may contain those words.
var textsAndNonFinite = lazy.Regexp(`(?s)"(?:[^"\\]|\\.)*"|NaN|-?Infinity`)

func quoteNonFinite(text []byte) []byte {
	return textsAndNonFinite().ReplaceAllFunc(text, func(word []byte) []byte {
		if word[0] == '"' {
			return word
		}
		return fmt.Appendf(nil, "%q", word)
	})
}

// load reads a file of metadata, and reports whether it exists.
func (open Opener) load(name string, v any) (found bool, err error) {
	f, err := open.file(name)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err == nil {
		defer f.Close()
		err = readJSON(f.SectionReader, v)
	}
	return err == nil, inFile(name, err)
}

// object is JSON whose values are parsed when they are needed.
type object map[string]json.RawMessage

// get reports whether a value exists and fits into v.
func (o object) get(key string, v any) bool {
	return o[key] != nil && string(o[key]) != "null" && json.Unmarshal(o[key], v) == nil
}

// lowerText returns a value without quotes and in lower case.
func (o object) lowerText(key string) string {
	return strings.ToLower(strings.Trim(string(o[key]), `"`))
}

// innerOrSelf returns the object under a key, or else o itself.
func (o object) innerOrSelf(key string) (inner object) {
	if o.get(key, &inner) {
		return inner
	}
	return o
}

// node is a group or an array, as Zarr 2 or 3 describes it.
type node struct {
	Format     int `json:"zarr_format"`
	Shape      []int
	Fill       json.RawMessage `json:"fill_value"`
	Attributes object

	// Zarr 3
	Kind         string    `json:"node_type"`
	Type         extension `json:"data_type"`
	Grid         extension `json:"chunk_grid"`
	Keys         extension `json:"chunk_key_encoding"`
	Codecs       []extension
	Transformers []extension `json:"storage_transformers"`
	Names        []string    `json:"dimension_names"`
	Consolidated listing     `json:"consolidated_metadata"`

	// Zarr 2
	Chunks     []int
	Dtype      json.RawMessage
	Order      string
	Separator  string `json:"dimension_separator"`
	Compressor *struct{ ID string }
	Filters    []struct{ ID string }

	folder, file string
	fields       object // all of them
}

func (n *node) UnmarshalJSON(text []byte) error {
	type plain node
	return cmp.Or(json.Unmarshal(text, (*plain)(n)), json.Unmarshal(text, &n.fields))
}

// knownFields are those of a zarr.json.
var knownFields = []string{
	"zarr_format", "node_type", "attributes", "consolidated_metadata", "shape", "data_type", "fill_value",
	"chunk_grid", "chunk_key_encoding", "codecs", "storage_transformers", "dimension_names",
}

// checkFields refuses a zarr.json with an unknown field, which may change what the chunks mean. Zarr 3 allows
// ignoring only objects that say so. An empty field says nothing.
func (n *node) checkFields() error {
	for _, name := range slices.Sorted(maps.Keys(n.fields)) {
		var field object
		n.fields.get(name, &field)
		isEmpty := slices.Contains([]string{"null", "[]"}, string(n.fields[name]))
		if !slices.Contains(knownFields, name) && !isEmpty && string(field["must_understand"]) != "false" {
			return unsupportedf("field %.40q, which may change what the data means; if it is only a note, move it to \"attributes\"", name)
		}
	}
	return nil
}

// listing is consolidated metadata.
type listing struct{ Metadata map[string]object }

// extension is a name with an optional configuration.
type extension struct {
	Name          string
	Configuration object
}

func (e *extension) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &e.Name)
	}
	type plain extension
	return json.Unmarshal(text, (*plain)(e))
}

func (n *node) isArray() bool { return n.Kind == "array" }

func nodeFile(folder string, format int) string {
	return path.Join(folder, map[int]string{2: ".zarray", 3: "zarr.json"}[format])
}

// node reads the description of a folder. It is nil if there is none. Zarr 2 has attributes in a file of their
// own, which is only read if they are wanted.
func (open Opener) node(folder string, format int, attributes bool) (*node, error) {
	n := &node{folder: folder, file: nodeFile(folder, format)}
	found, err := open.load(n.file, n)
	if found && n.Format != format {
		return nil, inFile(n.file, unsupportedf("Zarr version %d; supported: 2 and 3", n.Format))
	}
	if found && format == 3 {
		err = inFile(n.file, n.checkFields())
	}
	n.Format = format
	if format == 2 && found {
		n.Kind = "array"
	}
	if format == 2 && attributes && err == nil {
		var has bool
		has, err = open.load(path.Join(folder, ".zattrs"), &n.Attributes)
		if !found {
			n.file, found = path.Join(folder, ".zattrs"), has
		}
	}
	if !found || err != nil {
		return nil, err
	}
	return n, nil
}

// childPath returns the folder that a path in the metadata of n stands for.
func (n *node) childPath(name string) (string, error) {
	name = strings.TrimSuffix(strings.TrimPrefix(name, "./"), "/")
	if !fs.ValidPath(name) || strings.ContainsAny(name, "\\:\x00") {
		return "", inFile(n.file, fmt.Errorf("the path %.80q does not lie within its folder", name))
	}
	return path.Join(n.folder, name), nil
}
