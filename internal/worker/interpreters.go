package worker

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"halorun/internal/lru"
	"halorun/internal/storage/copies"
	"halorun/kernels"
)

// interpreters are those of this process for one Reader.
type interpreters struct {
	code  kernels.UserCode
	turns chan struct{} // holds a value for each Pool in use
	idle  []*Pool       // the last one was used last
	all   []*Pool
	at    map[*Pool]position
	step  map[*Pool]int // the distance between its last two frames
}

// readers outlast the opening of an image, since an interpreter takes longer to start than most images to read.
var readers struct {
	sync.Mutex
	place    Place
	imported func(context.Context, Environment)
	launcher func(ctx context.Context, question []byte) ([]byte, error) // nil in the launcher
	of       map[[3]string]*interpreters
	copies   *copies.Folder            // nil until it is needed
	indexes  lru.Cache[string, []byte] // by note.File
}

// PlaceReaders says where this rank runs. launcher returns the result of AnswerNote.
// imported gets the interpreter's Environment whenever
// that has grown. PlaceReaders must be called before any Reader is used.
func PlaceReaders(at Place, launcher func(context.Context, []byte) ([]byte, error), imported func(context.Context, Environment)) {
	readers.Lock()
	defer readers.Unlock()
	readers.place, readers.launcher, readers.imported = at, launcher, imported
}

// StopReaders ends the interpreters of all Readers and Encoders. A later call starts them again.
func StopReaders() {
	stopEncoders()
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
		if before := some.at[pool]; at.frame > 0 && at != before {
			some.at[pool], some.step[pool] = at, max(at.frame-before.frame, before.frame-at.frame)
		}
	}()
	return pool.use(ctx, some.code, func(ctx context.Context, s *slot) error { return do(ctx, s, some.code) })
}

func (r *Reader) interpreters() *interpreters {
	readers.Lock()
	defer readers.Unlock()
	key := [3]string{r.Name, r.Python, unsafe.String(unsafe.SliceData(r.Source), len(r.Source))} // Source never changes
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
		readers.of[key] = &interpreters{
			code: code, turns: make(chan struct{}, max(1, r.Calls)),
			at: make(map[*Pool]position), step: make(map[*Pool]int),
		}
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

	// The thread may skip frames, about as many as before.
	nearest, least := 0, math.MaxInt
	for i, p := range some.idle {
		step := at.frame - some.at[p].frame
		if some.at[p].file == at.file && step > 0 && step < min(least, 2*some.step[p]+1) {
			nearest, least = i, step
		}
	}
	return nearest
}

// Key identifies what a result of Through opens, within a job.
func (r *Reader) Key() string {
	return fmt.Sprintln(r.Job, r.Name, r.Form, r.Salvage, r.Descriptions, r.warp, r.info, r.copied, cmp.Or(r.Images, new(Images)).Sum)
}
