package worker

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/copies"
	"halorun/kernels"
)

var (
	//go:embed arrays.py
	arraysScript string
	//go:embed readers/*.py
	builtIn embed.FS
)

// ownModules returns the sources of the modules that built-in readers import.
func ownModules() map[string]string {
	modules := make(map[string]string)
	paths, _ := fs.Glob(builtIn, "readers/halorun_*.py") // the pattern is valid
	for _, path := range paths {
		source, _ := builtIn.ReadFile(path)
		modules[strings.TrimSuffix(filepath.Base(path), ".py")] = string(source)
	}
	return modules
}

// returnsArrays is kernels.UserCode.Returns for the function load of a Reader.
const returnsArrays = "arrays"

// Reader is a Python file whose function load opens an image as an array.
type Reader struct {
	Name   string `json:"name"` // of a file in the folder readers, or @ and an absolute path
	Source []byte `json:"source"`
	// Form is the name that load gets, with FileMark for the file. "" stands for the file alone.
	Form   string `json:"form,omitempty"`
	Python string `json:"python,omitempty"` // the interpreter; "" is python3
	Dir    string `json:"dir,omitempty"`    // the working directory, on hosts that have it
	Calls  int    `json:"calls,omitempty"`  // how many interpreters a process may have for it; 0 counts as 1
	// Images are what load gets with their root. It may be nil.
	Images *Images `json:"images,omitempty"`
	// Timeout limits the opening of a file, and the reading of a Part; 0 means no limit.
	Timeout time.Duration `json:"timeout,omitempty"`
	// Scratch is the folder for copies of files, as for scratch.In. The processes of one Job share them.
	Scratch string `json:"scratch,omitempty"`
	Job     string `json:"job"`
	// Salvage lets the reader video take the intact frames of a damaged file.
	Salvage bool `json:"salvage,omitempty"`
	// Store is this process's way to addresses.
	Store anywhere.Store `json:"-"`

	// Chosen is the kind of INPUT, such as DICOM, if that has chosen the reader. It is "" if the user has.
	Chosen string `json:"chosen,omitempty"`

	// Descriptions makes the description of a DICOM series its name. That text may name the patient.
	Descriptions bool `json:"-"`

	warp   *Warp          // may be nil
	series int            // from 0
	holder *copies.Holder // nil unless it is a result of Holding
	access
}

// In returns a Reader with the given Store. r may be nil.
func (r *Reader) In(s anywhere.Store) *Reader {
	if r == nil {
		return nil
	}
	own := *r
	own.Store = s
	return &own
}

// Warp is a grid onto which GDAL warps files.
type Warp struct {
	CRS           string    // EPSG:N or WKT
	Transform     []float64 // GDAL's geotransform of the grid
	Width, Height int       // 0: the grid has no bounds
	Filter        string    // nearest, linear, area or ""
	Nodata        string    // replaces the file's value: a number, "none" or ""
	Unit          string    `json:",omitempty"` // of Transform: m, km or deg; "" is that of the CRS
	MaxError      float64   `json:",omitempty"` // of positions, in pixels of the file, as gdalwarp's -et
}

// Warps reports whether Warped works. r may be nil.
func (r *Reader) Warps() bool { return r != nil && r.Name == "gdal" }

// Warped returns a Reader whose arrays are the whole grid, or without bounds the part of it that covers the file.
// They have no levels. The file's nodata value or alpha marks the missing pixels, or else the array's mask does.
// The Reader shares the interpreters and the Identity of r. Its JSON is that of r, too.
func (r *Reader) Warped(w Warp) *Reader {
	warped := *r
	warped.warp = &w
	return &warped
}

// FileMark stands for the file in Reader.Form.
const FileMark = "{file}"

// OwnName returns the name that load gets for a file, with a Reader.Form.
func OwnName(form, file string) string {
	return strings.ReplaceAll(cmp.Or(form, FileMark), FileMark, file)
}

// NewReader returns the Reader that is built in, or the one in @FILE.
func NewReader(name string) (*Reader, error) {
	job := rand.Text()[:10]
	path, own := strings.CutPrefix(name, "@")
	if !own {
		source, err := builtIn.ReadFile("readers/by_" + name + ".py")
		if err != nil {
			return nil, errors.New("use bioio, dicom, gdal, openslide, video, or @ and the name of a Python file")
		}
		return &Reader{Name: name, Source: source, Job: job}, nil
	}
	path, err := platform.Abs(path)
	if err != nil {
		return nil, err
	}
	st, err := os.Stat(path)
	if err != nil {
		return nil, errors.Unwrap(err)
	}
	if !st.Mode().IsRegular() {
		return nil, errors.New("name a Python file, not a folder or a pipe")
	}
	source, err := os.ReadFile(path)
	return &Reader{Name: "@" + path, Source: source, Job: job}, err
}

// releasedSums are the sums under which jobs have recorded the built-in readers.
var releasedSums = map[string]string{
	"bioio": "fb73cbd7c7af", "dicom": "b60ed32d91cb", "gdal": "65d73bdd7876", "openslide": "a25bcdc013bf", "video": "a024ca260592",
}

// Identity returns a text that changes with all that decides which samples are read from a file.
// A built-in reader keeps its sum, and names corrections for the files whose samples have changed since.
func (r *Reader) Identity() string {
	sum := cmp.Or(releasedSums[r.Name], r.sum())
	text := strings.TrimSpace(fmt.Sprintf("%s sha256:%.12s %s", r.title(), sum, r.Form))
	if r.Salvage {
		text += " salvage"
	}
	return text
}

func (r *Reader) sum() string { return fmt.Sprintf("%x", sha256.Sum256(r.Source)) }

func (r *Reader) title() string {
	if strings.HasPrefix(r.Name, "@") {
		return "@" + filepath.Base(r.Name)
	}
	return r.Name
}

// Array describes what load returns for a file. Its fields are the attributes in 'halorun help reader'.
type Array struct {
	Descr  string
	Axes   string
	Levels []ArrayLevel

	SeriesName  string `json:"series_name"`
	SeriesCount int    `json:"series_count"` // how many arrays load has returned

	Nodata          []string // one for all bands, or one for each
	Transform       []float64
	CRS             string
	PixelSize       []float64 `json:"pixel_size"` // x, y and perhaps z
	Unit            string
	Affine          metadata.Matrix // from the indexes x, y and z to millimetres; zero if there is none
	Bounds          [2]float64      // the corner of a slide's scanned area, in pixels of level 0
	BandNames       []string        `json:"channels"`
	BandUnits       []string        `json:"band_units"`
	Scale, Offset   []float64
	Times           metadata.Coordinates // along t
	Rest            []string             // as in metadata.Metadata; only built-in readers have any
	Items           []metadata.GDALItem
	Colours         []string   // of the bands, as in metadata.Channel
	Position        [3]float64 // of a microscope's stage, in Unit
	Palette         [][4]uint8
	Profile         []byte
	RGB             *bool
	Alpha, HasValid bool
	Labels          bool
	Display         *Display `json:",omitempty"`
	Notices         []string
	Dropped         []string    // notices of built-in readers about metadata that an image would have had
	Chosen          notice.List `json:"-"` // names the reader, unless the user has
	// Corrections names the revisions of reading that apply (see recipe.Revisions). Only built-in
	// readers have any.
	Corrections []string
	Files       string   // a checksum of the sizes and times of all its files; "" if it names none
	Paths       []string // of those files, absolute and without folders
}

// Display is what a DICOM image states about showing its samples.
type Display struct {
	Bits    int              // that are stored
	Window  *metadata.Window // the first one; may be nil
	Lacking bool             // some planes have no window
	Varies  bool             // the planes differ in their windows
	Padding []string         // the sample that is padding, or the ends of their range
}

// Windowing asks an Array with a Display for float32, with 0 for black and 1 for white.
type Windowing struct {
	Nodata string `json:"nodata"` // the sample that becomes NaN, or ""
	Uncut  bool   `json:"uncut"`  // values beyond black and white stay, as a mean needs them
}

// ArrayLevel is an Array or a reduced copy of it.
type ArrayLevel struct {
	Shape      []int
	Chunks     []int   // nil if it has none
	Downsample float64 // 0 if only its size says that
	Corner     float64 // along x and y, in pixels of level 0; 0 unless it is a level of wavelets
}

// Part is a part of an Array.
type Part struct {
	Level  int        `json:"level"`
	Box    [][2]int   `json:"box"`   // the range of each dimension
	Order  []int      `json:"order"` // in which the dimensions are delivered
	Valid  bool       `json:"valid"` // asks for a byte of the attribute valid instead of each sample
	At     Corner     `json:"-"`     // for messages
	Window *Windowing `json:"window,omitempty"`
	// Frame is the frame of a video, from 1, and otherwise 0.
	Frame int `json:"-"`
}

// position is the frame of a video that an interpreter has decoded last, or the zero value.
type position struct {
	file  string
	frame int
}

// question is what an interpreter is asked about a file. Without a Part, the answer is the JSON of an Array.
type question struct {
	Name string `json:"name"`
	Part *Part  `json:"part,omitempty"`
	Warp *Warp  `json:"warp,omitempty"`

	Series int     `json:"series,omitempty"`
	Images *Images `json:"images,omitempty"`
	// Files asks for the JSON of their []Image instead.
	Files []string `json:"files,omitempty"`

	Headers []json.RawMessage `json:"headers,omitempty"` // of Files
	// HeadersOf asks for the JSON of their headers instead.
	HeadersOf []string `json:"headers_of,omitempty"`

	Served bool   `json:"served"` // as in access
	Copied string `json:"copied"`
	Dir    string `json:"dir"` // as in Reader

	Salvage      bool `json:"salvage,omitempty"`
	Descriptions bool `json:"descriptions,omitempty"`

	path string // of the image
}

// where names the question's place in messages.
func (q *question) where() string {
	if q.Part == nil {
		return ", opening " + filepath.Base(q.Name)
	}
	return fmt.Sprintf(", chunk at %v of %s", q.Part.At, filepath.Base(q.Name))
}

// Check returns a *StartError if this host lacks a library that the Python file imports. Unless file is "",
// load must also open that, for which it may need a plugin.
func (r *Reader) Check(ctx context.Context, file string) error {
	err := r.use(ctx, position{}, func(ctx context.Context, s *slot, code kernels.UserCode) error { return s.ready(ctx, code) })
	if err != nil || file == "" {
		return err
	}
	_, err = r.Open(ctx, file)
	if e, ok := errors.AsType[*Error](err); ok && e.Cause == nil {
		return &StartError{e.Error()}
	}
	return nil // the head stands in for a bad mount
}

// Open describes a file. Errors are as for Pool.Call.
func (r *Reader) Open(ctx context.Context, file string) (*Array, error) {
	a := new(Array)
	err := r.askJSON(ctx, r.about(file, nil), a)
	if missing, ok := errors.AsType[*StartError](err); ok && r.Chosen != "" { // the file is then simply unsupported
		return nil, fmt.Errorf("%s needs a library: %s", r.Chosen, missing.Text)
	}
	if storage.IsAddress(file) && r.copied != "" {
		a.Files = "" // the times of copies say nothing
	}
	if r.Chosen != "" {
		a.Chosen.Add(notice.Detail.Of("read as %s, with option reader=%s", r.Chosen, r.Name))
	}
	return a, err
}

const mostAnswerBytes = 1 << 30

func (r *Reader) askJSON(ctx context.Context, q *question, answer any) error {
	text, err := r.ask(ctx, q, nil)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// about returns the question about a file. part may be nil.
func (r *Reader) about(file string, part *Part) *question {
	q := &question{Part: part, Warp: r.warp, Series: r.series, Salvage: r.Salvage, Descriptions: r.Descriptions, path: file}
	if r.copied != "" {
		q.path = copies.Path(r.copied, file)
	}
	q.Name = OwnName(r.Form, q.path)
	if r.isRoot(file) {
		q.Images = r.Images
	}
	return q
}

// MayNameFiles reports whether an image may have other files, which only opening it shows. r may be nil.
func (r *Reader) MayNameFiles() bool { return r != nil && r.Name != "video" }

// Behind returns the other files that load names for an image with an absolute name. At an address,
// only Images have any. r may be nil. Errors are as for Pool.Call.
func (r *Reader) Behind(ctx context.Context, image string) ([]string, error) {
	if r != nil && r.isRoot(image) {
		return r.Images.Files(), nil
	}
	if !r.MayNameFiles() || !filepath.IsAbs(image) {
		return nil, nil
	}
	a, err := r.Open(ctx, image)
	if err != nil {
		return nil, err
	}
	return append([]string(nil), slices.DeleteFunc(a.Paths, func(path string) bool { return path == image })...), nil
}

// Read fills dst with the samples of a part, little-endian. Errors are as for Pool.Call.
func (r *Reader) Read(ctx context.Context, file string, part Part, dst []byte) error {
	_, err := r.ask(ctx, r.about(file, &part), dst)
	if e, ok := errors.AsType[*Error](err); ok && e.Cause == nil && !r.isRoot(file) {
		others, _ := r.Behind(ctx, file) // the first error is the one to report
		e.blameDisk(ctx, others)
	}
	return err
}

// ask repeats a question until an interpreter answers, or the attempts are used up. The answer must fill dst,
// unless that is nil.
func (r *Reader) ask(ctx context.Context, q *question, dst []byte) (answer []byte, err error) {
	q.Served, q.Copied, q.Dir = r.served, r.copied, r.Dir
	var unread error // of a served file
	var memory exchangeMemory
	defer memory.release()
	read := func(p *process) error {
		h, err := readHeader(p.answers)
		for ; err == nil && h.Descr == requestType && len(h.Shape) == 1; h, err = readHeader(p.answers) {
			if unread = r.serve(ctx, p, h.Shape[0]); unread != nil {
				return &refusal{rest: -1} // which ends the interpreter
			}
		}
		if err != nil {
			return err
		}
		if len(h.Shape) != 1 {
			return &refusal{"answered with an array instead of bytes; check --python", -1}
		}
		if answer = dst; dst == nil {
			answer = make([]byte, min(h.Shape[0], mostAnswerBytes))
		}
		if len(answer) != h.Shape[0] {
			return &refusal{fmt.Sprintf("returned %d bytes instead of %d; did the file change?", h.Shape[0], len(answer)), -1}
		}
		_, err = io.ReadFull(p.answers, answer[copy(answer, memory.result(len(answer))):])
		return err
	}
	var at position
	if q.Part != nil && q.Part.Frame > 0 {
		at = position{q.Name, q.Part.Frame}
	}
	err = r.use(ctx, at, func(ctx context.Context, s *slot, code kernels.UserCode) error {
		for attempt := 1; ; attempt++ {
			if err := s.ready(ctx, code); err != nil {
				return err
			}
			if s.signatureOf(code).Shares {
				memory.expect([][]byte{dst}, len(dst))
			}
			line, _ := json.Marshal(request{Function: functionOf(code), Question: s.process.shortened(*q), Memory: &memory})
			err := s.process.timed(Kind{Code: NameOf(code), Reader: true, Opens: q.Part == nil}, q.where, func() error {
				return s.exchange(ctx, code, [][]byte{append(line, '\n')}, r.Timeout, func(*bufio.Reader) error { return read(s.process) })
			})
			if err == nil || ctx.Err() != nil {
				return err
			}
			if unread != nil {
				return unread
			}
			c, crashed := errors.AsType[*crash](err)
			if !crashed {
				return readFailure(ctx, q, s.pool.describe(code, "", err))
			} else if attempt == attempts {
				return readFailure(ctx, q, s.pool.describe(code, q.where(), err))
			}
			s.pool.tellRestart(code, q.where(), c, attempt+1)
		}
	})
	return answer, err
}

// shortened returns a question without the images that the process has already received.
func (p *process) shortened(q question) *question {
	if q.Images == nil {
		return &q
	}
	sum := q.Images.Sum
	if p.images[sum] {
		q.Images = &Images{Sum: sum}
	}
	p.images[sum] = true
	return &q
}
