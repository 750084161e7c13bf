package worker

import (
	"bufio"
	"cmp"
	"context"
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
	"sync"
	"time"

	"halorun/internal/codec/metadata"
	"halorun/internal/notice"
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
	// Input is the absolute path of the job's file or folder, which every host needs. It may be "".
	Input string `json:"input,omitempty"`

	// Chosen is the kind of INPUT, such as DICOM, if that has chosen the reader. It is "" if the user has.
	Chosen string `json:"chosen,omitempty"`

	warp   *Warp // may be nil
	series int   // from 0
}

// Warp is a grid onto which GDAL warps files.
type Warp struct {
	CRS           string    // EPSG:N or WKT
	Transform     []float64 // GDAL's geotransform of the grid
	Width, Height int       // 0: the grid has no bounds
	Filter        string    // nearest, linear, area or ""
	Nodata        string    // replaces the file's value: a number, "none" or ""
	Unit          string    `json:",omitempty"` // of Transform: m, km or deg; "" is that of the CRS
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
	path, own := strings.CutPrefix(name, "@")
	if !own {
		source, err := builtIn.ReadFile("readers/by_" + name + ".py")
		if err != nil {
			return nil, errors.New("use bioio, dicom, gdal, openslide, video, or @ and the name of a Python file")
		}
		return &Reader{Name: name, Source: source}, nil
	}
	path, err := filepath.Abs(path)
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
	return &Reader{Name: "@" + path, Source: source}, err
}

// releasedSums are the sums under which jobs have recorded the built-in readers.
var releasedSums = map[string]string{
	"bioio": "fb73cbd7c7af", "dicom": "b60ed32d91cb", "gdal": "65d73bdd7876", "openslide": "a25bcdc013bf", "video": "a024ca260592",
}

// Identity returns a text that changes with all that decides which samples are read from a file.
// A built-in reader keeps its sum, and names corrections for the files whose samples have changed since.
func (r *Reader) Identity() string {
	sum := cmp.Or(releasedSums[r.Name], r.sum())
	return strings.TrimSpace(fmt.Sprintf("%s sha256:%.12s %s", r.title(), sum, r.Form))
}

func (r *Reader) sum() string { return fmt.Sprintf("%x", sha256.Sum256(r.Source)) }

func (r *Reader) title() string {
	if strings.HasPrefix(r.Name, "@") {
		return "@" + filepath.Base(r.Name)
	}
	return r.Name
}

// Array describes what load returns for a file. Its fields are the attributes of docs/data/readers.md.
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
	Palette         [][4]uint8
	Profile         []byte
	RGB             *bool
	Alpha, HasValid bool
	Labels          bool
	Notices         []string
	Chosen          notice.List `json:"-"` // names the reader, unless the user has
	// Corrections names the revisions of reading that apply (see recipe.Revisions). Only built-in
	// readers have any.
	Corrections []string
	Files       string   // a checksum of the sizes and times of all its files; "" if it names none
	Paths       []string // of those files, absolute and without folders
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
	Level int      `json:"level"`
	Box   [][2]int `json:"box"`   // the range of each dimension
	Order []int    `json:"order"` // in which the dimensions are delivered
	Valid bool     `json:"valid"` // asks for a byte of the attribute valid instead of each sample
	At    Corner   `json:"-"`     // for messages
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

	path string // of the image
}

// where names the question's place in messages.
func (q *question) where() string {
	if q.Part == nil {
		return ", opening " + filepath.Base(q.Name)
	}
	return fmt.Sprintf(", chunk at %v of %s", q.Part.At, filepath.Base(q.Name))
}

// Check returns a *StartError if this host lacks Input, or a library that the Python file imports. If opens is set,
// load must also open Input.
func (r *Reader) Check(ctx context.Context, opens bool) error {
	err := r.use(ctx, position{}, func(ctx context.Context, s *slot, code kernels.UserCode) error {
		if _, err := os.Stat(r.Input); err != nil && r.Input != "" {
			missing := fmt.Errorf("%s: %w; a reader needs its files at the same path on every host", r.Input, errors.Unwrap(err))
			return &StartError{s.pool.describe(code, "", missing)}
		}
		return s.ready(ctx, code)
	})
	if err == nil && opens && r.Input != "" && r.Images == nil {
		_, err = r.Open(ctx, r.Input)
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return &StartError{e.Error()}
	}
	return err
}

// Open describes a file. Errors are as for Pool.Call.
func (r *Reader) Open(ctx context.Context, file string) (*Array, error) {
	a := new(Array)
	err := r.askJSON(ctx, r.about(file, nil), a)
	if missing, ok := errors.AsType[*StartError](err); ok && r.Chosen != "" { // the file is then simply unsupported
		return nil, fmt.Errorf("%s needs a library: %s", r.Chosen, missing.Text)
	}
	if r.Chosen != "" {
		a.Chosen.Addf("read as %s, with option reader=%s", r.Chosen, r.Name)
	}
	return a, err
}

func (r *Reader) askJSON(ctx context.Context, q *question, answer any) error {
	const mostBytes = 1 << 30
	var text []byte
	err := r.ask(ctx, q, func(n int) []byte {
		text = make([]byte, min(n, mostBytes))
		return text
	})
	if err != nil {
		return err
	}
	return json.Unmarshal(text, answer)
}

// about returns the question about a file. part may be nil.
func (r *Reader) about(file string, part *Part) *question {
	q := &question{Name: OwnName(r.Form, file), Part: part, Warp: r.warp, Series: r.series, path: file}
	if r.isRoot(file) {
		q.Images = r.Images
	}
	return q
}

// Behind returns the paths of the other files that load names for some images, which have absolute paths. Images at
// addresses have none. r may be nil. Errors are as for Pool.Call.
func (r *Reader) Behind(ctx context.Context, images ...string) (paths []string, _ error) {
	for _, image := range images {
		if r == nil || !filepath.IsAbs(image) {
			continue
		}
		if r.isRoot(image) {
			paths = append(paths, r.Images.Files()...)
			continue
		}
		a, err := r.Open(ctx, image)
		if err != nil {
			return nil, err
		}
		paths = append(paths, slices.DeleteFunc(a.Paths, func(path string) bool { return path == image })...)
	}
	return paths, nil
}

// Read fills dst with the samples of a part, little-endian. Errors are as for Pool.Call.
func (r *Reader) Read(ctx context.Context, file string, part Part, dst []byte) error {
	err := r.ask(ctx, r.about(file, &part), func(int) []byte { return dst })
	if e, ok := errors.AsType[*Error](err); ok && e.Cause == nil && !r.isRoot(file) {
		others, _ := r.Behind(ctx, file) // the first error is the one to report
		e.blameDisk(ctx, others)
	}
	return err
}

// ask repeats a question until an interpreter answers, or the attempts are used up. room returns the place for an answer
// of n bytes.
func (r *Reader) ask(ctx context.Context, q *question, room func(n int) []byte) error {
	read := func(from *bufio.Reader) error {
		h, err := readHeader(from)
		if err != nil {
			return err
		}
		if len(h.Shape) != 1 {
			return &refusal{"answered with an array instead of bytes; check --python", -1}
		}
		dst := room(h.Shape[0])
		if len(dst) != h.Shape[0] {
			return &refusal{fmt.Sprintf("returned %d bytes instead of %d; did the file change?", h.Shape[0], len(dst)), -1}
		}
		_, err = io.ReadFull(from, dst)
		return err
	}
	var at position
	if q.Part != nil && q.Part.Frame > 0 {
		at = position{q.Name, q.Part.Frame}
	}
	return r.use(ctx, at, func(ctx context.Context, s *slot, code kernels.UserCode) error {
		for attempt := 1; ; attempt++ {
			if err := s.ready(ctx, code); err != nil {
				return err
			}
			line, _ := json.Marshal(request{Function: functionOf(code), Question: s.process.shortened(*q)})
			err := s.process.timed(Kind{Code: nameOf(code), Reader: true, Opens: q.Part == nil}, q.where, func() error {
				return s.exchange(ctx, code, [][]byte{append(line, '\n')}, r.Timeout, read)
			})
			if err == nil || ctx.Err() != nil {
				return err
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

// interpreters are those of this process for one Reader.
type interpreters struct {
	code  kernels.UserCode
	turns chan struct{} // holds a value for each Pool in use
	idle  []*Pool       // the last one was used last
	all   []*Pool
	at    map[*Pool]position
}

// readers outlast the opening of an image, since an interpreter takes longer to start than most images to read.
var readers struct {
	sync.Mutex
	place    Place
	imported func(context.Context, Environment)
	of       map[[3]string]*interpreters
}

// PlaceReaders says where this process runs. imported gets the interpreter's Environment whenever
// that has grown. PlaceReaders must be called before any Reader is used.
func PlaceReaders(at Place, imported func(context.Context, Environment)) {
	readers.Lock()
	defer readers.Unlock()
	readers.place, readers.imported = at, imported
}

// StopReaders ends the interpreters of all Readers. A later call starts them again.
func StopReaders() {
	readers.Lock()
	var pools []*Pool
	for _, some := range readers.of {
		pools = append(pools, some.all...)
	}
	readers.of = nil
	readers.Unlock()
	for _, p := range pools {
		p.Close()
	}
}

// use calls do with an interpreter, as soon as one is free.
func (r *Reader) use(ctx context.Context, at position, do func(context.Context, *slot, kernels.UserCode) error) error {
	some := r.interpreters()
	select {
	case some.turns <- struct{}{}:
		defer func() { <-some.turns }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	pool := some.take(r, at)
	defer func() {
		readers.Lock()
		defer readers.Unlock()
		some.idle = append(some.idle, pool)
		some.at[pool] = cmp.Or(at, some.at[pool])
	}()
	return pool.use(ctx, some.code, func(ctx context.Context, s *slot) error { return do(ctx, s, some.code) })
}

func (r *Reader) interpreters() *interpreters {
	readers.Lock()
	defer readers.Unlock()
	key := [3]string{r.Name, r.Python, string(r.Source)}
	if readers.of == nil {
		readers.of = make(map[[3]string]*interpreters)
	}
	if readers.of[key] == nil {
		code := kernels.UserCode{Op: "python", Sum: r.sum(), Function: "load", Returns: returnsArrays, Command: r.title()}
		code.Timeout = r.Timeout
		var own bool
		code.Path, own = strings.CutPrefix(r.Name, "@")
		if !own {
			code.Path = "<halorun>/by_" + r.Name + ".py" // in no folder, so that no file there can replace a library
		}
		readers.of[key] = &interpreters{code: code, turns: make(chan struct{}, max(1, r.Calls)), at: make(map[*Pool]position)}
	}
	return readers.of[key]
}

// take returns a Pool that is not in use.
func (some *interpreters) take(r *Reader, at position) *Pool {
	readers.Lock()
	defer readers.Unlock()
	if i := some.choose(at); i >= 0 {
		pool := some.idle[i]
		some.idle = slices.Delete(some.idle, i, i+1)
		return pool
	}
	place := readers.place
	if place.Host == "" {
		place.Host, _ = os.Hostname() // only messages need it
	}
	pool := NewPool(Config{Python: r.Python, Dir: r.Dir, Files: map[string][]byte{some.code.Sum: r.Source}}, place)
	pool.Imported = readers.imported
	some.all = append(some.all, pool)
	return pool
}

// choose returns an index in idle, or -1 for a new Pool. A thread that reads a video keeps its interpreter, since
// any other would have to decode the frames since the last key frame again.
func (some *interpreters) choose(at position) int {
	if at.frame == 0 || len(some.idle) == 0 {
		return len(some.idle) - 1
	}
	for _, before := range []position{{at.file, at.frame - 1}, at, {}} {
		if i := slices.IndexFunc(some.idle, func(p *Pool) bool { return some.at[p] == before }); i >= 0 {
			return i
		}
	}
	if len(some.all) < cap(some.turns) {
		return -1
	}
	return 0
}
