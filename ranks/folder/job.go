package folder

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/zeebo/xxh3"

	"halorun/internal/files"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/raster/view"
	"halorun/internal/recipe"
	"halorun/internal/recipe/compute"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// Job describes a job on many images. The Dispatcher and all members have the same Job.
type Job struct {
	ID     string `json:"id,omitempty"` // the same in all attempts
	Output string `json:"output"`       // absolute path or address of the output folder
	Temp   string `json:"temp"`         // folder for incomplete outputs, within Output; "" at an address
	ranks.Options

	Store   anywhere.Store  `json:"-"` // this process's way to inputs and outputs
	Workers compute.Workers `json:"-"` // of this process; nil without python and exec
	code    kernels.Chain   // of Recipe, if it has python or exec; otherwise nil
	images  int             // in a window of batch-images, or 0

	recipe.Recipe // of each image without its own; without a Format, the name of the output decides
	// Features says that outputs have the features of the results; see recipe.ForFeatures. One thread computes
	// such an image, however large it is.
	Features bool `json:"features,omitempty"`
	// Encoder is the worker.Encoder.Sum of the Dispatcher's host if outputs are videos.
	Encoder int `json:"encoder,omitempty"`
	// Table says that the journal gets each image's table of objects.
	Table bool `json:"table,omitempty"`
	// Outlines gives the rows of objects their outlines.
	Outlines bool `json:"outlines,omitempty"`

	machine.Resources       // a large image may use all of them
	ImageMemory       int64 `json:"image_memory"` // bytes that all current images of a rank may use
	// Transit is the number of bytes, beside ImageMemory, that a rank may hold on their way from and to stores.
	Transit  int64 `json:"transit,omitempty"`
	FailFast bool  `json:"fail_fast"` // end the job at the first failed image
	// Patience is the number of lost ranks after which an image fails, if its rank had no other
	// image the last time. Below 2, no image fails for this reason.
	Patience int `json:"patience"`
	// Restarts is how often a rank may be replaced. A large image may meet as many losses on a host.
	Restarts int `json:"restarts"`
	// RestartsInRow means that only losses without progress between them count.
	RestartsInRow bool `json:"restarts_in_row,omitempty"`

	// Update says that later jobs with other operations may replace the outputs. So records then have a
	// checksum of each output.
	Update bool `json:"update"`

	// Serves says that the work of a server never ends: if the disk is full, images fail instead of
	// the job.
	Serves bool `json:"serves"`

	// Returns says that small outputs reach the caller of Dispatcher.Do without becoming files.
	Returns bool `json:"returns,omitempty"`

	// Checkpoint is for the journal, and for the tiles of large images.
	Checkpoint checkpoint.Options `json:"checkpoint"`
}

// Defaults and minimum for images that one thread computes alone.
const (
	DefaultLarge   = 64 << 20  // pixels
	DefaultMemory  = 256 << 20 // bytes per rank
	MinMemory      = 16 << 20  // bytes per rank
	DefaultTransit = 64 << 20  // bytes per thread
)

// ImageMemoryOf returns the usual Job.ImageMemory for a process with a limit of memory, which may be 0.
func ImageMemoryOf(limit int64) int64 {
	if limit == 0 {
		return DefaultMemory
	}
	return limit - ranks.ProgramBytes
}

// SpareMemory returns what this host can spare for images whose codecs need more than DefaultMemory. It
// is what a job on one image plans with.
var SpareMemory = sync.OnceValue(func() int64 {
	_, available := machine.Memory()
	return available / 2
})

// spare returns a rank's share of SpareMemory, or 0 if memory is limited. A rank that is bound to a core
// sees only that one, so the members on its host count, too.
func (j *Job) spare(local int) int64 {
	if j.Memory > 0 {
		return 0
	}
	return SpareMemory() * int64(j.threads()) / int64(max(max(1, local)*j.threads(), platform.CPUs()))
}

// DefaultPatience is the default of Job.Patience.
const DefaultPatience = 2

func (j *Job) threads() int { return max(1, j.Threads) }

// durable reports whether an output must be on the disk before it is recorded as done.
func (j *Job) durable() bool { return j.Fsync || j.Checkpoint.Mode == checkpoint.All }

// recipe returns what to do with an image.
func (j *Job) recipe(e *Entry) recipe.Recipe {
	r := *cmp.Or(e.Recipe, &j.Recipe)
	if e.With != nil {
		r.Read.With = e.With.Options()
	}
	if e.Polygon.Number > 0 {
		r.Read.CutlineFile().Polygon = e.Polygon.Number
	}
	if e.Whole && r.Read.LastPage == 0 {
		r.Read.Planes = raster.AllPlanes
	}
	if r.BaseURL != "" {
		r.BaseURL += (&url.URL{Path: "/" + e.Out}).EscapedPath()
	}
	r.Read.Reader = j.Read.Reader.With(e.Images)
	r.Format, _ = raster.FormatFor(r.Format, e.Out) // describe reports an error
	return r
}

// Reading returns the options for reading an image.
func (j *Job) Reading(e *Entry) raster.Options {
	r := j.recipe(e)
	if e.Page > 0 {
		r.Read.Page, r.Read.LastPage = e.Page, 0
		if r.Read.Project == "" { // the page is among the chosen ones
			r.Read.Times = view.Times{}
		}
	}
	o := r.Reading()
	o.Memory, o.Scratch, o.OpenPartner = j.ImageMemory, scratch.In(j.Scratch), e.With.From(e.Store, nil)
	if j.Memory == 0 {
		o.Spare = SpareMemory()
	}
	if j.Table {
		o.Needs = nil // the table has all bands
	}
	return o
}

// Entry is one image.
type Entry struct {
	N       int    `json:"n"`              // position in the list, from 1; unique
	In      string `json:"in"`             // absolute path or address of the input
	Page    int    `json:"page,omitempty"` // page of the input, from 1; with 0, Job.Read chooses
	Out     string `json:"out"`            // path of the output, relative to Job.Output
	Size    int64  `json:"size"`
	ModTime int64  `json:"mod_time"` // ns
	Device  uint64 `json:"device"`
	Inode   uint64 `json:"inode"`
	Tag     string `json:"tag,omitempty"` // of an input that is one object at an address
	// PageCount is the number of pages of an input at an address if the launcher has counted them, and otherwise 0.
	PageCount int `json:"page_count,omitempty"`
	// Polygon is zero unless the output is one polygon of the input.
	Polygon raster.Polygon `json:"polygon,omitzero"`

	Store   anywhere.Store `json:"-"` // this process's way to the input
	Refused bool           `json:"-"` // a store has refused it in an earlier attempt

	// Links has the files of an image that has many; Size and ModTime then cover all. Without it, no reference
	// is followed.
	Links *links.Set `json:"links,omitempty"`
	// Images is set if the reader has grouped the files in Links. No file then needs to have the name In.
	Images *worker.Images `json:"images,omitempty"`
	// OnlyHeaders says that the entry is not an image; see Dispatcher.Headers.
	OnlyHeaders bool `json:"only_headers,omitempty"`
	// With has the partners, which replace the patterns in the job's recipe. Unpaired is the error of finding them.
	With     links.Partners `json:"with,omitempty"`
	Unpaired error          `json:"-"`
	// Joins says that the input is one file of an OME-TIFF in several, and stands for all of them.
	Joins bool `json:"joins,omitempty"`
	// Whole says that the output gets all chosen pages of the input.
	Whole bool `json:"whole,omitempty"`

	Replace bool `json:"replace,omitempty"` // the output may replace a folder that is not empty

	Filler   bool `json:"filler,omitempty"`    // it is finished, and only completes the batches of its window
	OwnTrial bool `json:"own_trial,omitempty"` // the Trial of another image has not held for this one
	Among    int  `json:"among,omitempty"`     // the number of images of a job that has more ranks; otherwise 0

	Recipe    *recipe.Recipe    `json:"recipe,omitempty"`     // replaces the recipe of the Job; may be nil
	PageFiles *recipe.PageFiles `json:"page_files,omitempty"` // as in recipe.Findings
	// Time limits how long a rank may compute the image; 0 means no limit.
	Time time.Duration `json:"time,omitempty"`

	Client  string `json:"-"` // clients get their turns one after the other
	Preview bool   `json:"-"` // comes before all other images
	Of      any    `json:"-"` // what the image is for the caller, who finds it in a Status again
}

// NewEntry describes the image in the file at path.
func NewEntry(path string) (Entry, error) {
	info, err := local.DescribeListed(path)
	return Entry{In: path, Size: info.Size, ModTime: info.ModTime, Device: info.Device, Inode: info.Inode}, err
}

// Pin makes the entry describe a version of an object at an address.
func (e *Entry) Pin(info storage.Info) {
	if e.Tag != info.Tag {
		e.PageCount = 0
	}
	e.Size, e.ModTime, e.Tag = info.Size, info.ModTime, info.Tag
}

// StandsForInput reports whether the entry gets the work on all of its input's files, which would take
// too long for each further page, or for each polygon.
func (e *Entry) StandsForInput() bool { return e.Page <= 1 && e.Polygon.Number == 0 }

func (e *Entry) info() storage.Info {
	return storage.Info{Name: e.In, Size: e.Size, ModTime: e.ModTime, Tag: e.Tag}
}

// States of a Record.
const (
	Done   = "done"
	Failed = "failed"
)

// Kinds of failures.
const (
	BadData = "data" // the image itself is bad; a retry is useless
	IOError = "io"   // a later attempt may succeed
	// DiskFull means that no output can be written at present. It ends a job unless Job.Serves is set.
	DiskFull = "disk"
	// RankLost means that ranks were lost while they had the image. With more memory it may
	// succeed.
	RankLost = "rank"
	// CodeFailed means that python or exec has failed. A later attempt may succeed, since their code can use
	// files and devices of which the job knows nothing.
	CodeFailed = "code"
)

// Record is an entry of the journal: the state of an image, or an event of the attempt.
type Record struct {
	// Attempt is the name of an attempt that begins. Boot identifies the boot of the machine,
	// Version the version of the program.
	Attempt string `json:"attempt,omitempty"`
	Boot    string `json:"boot,omitempty"`
	Version string `json:"version,omitempty"`
	// Synced means that all outputs recorded so far are on the disk.
	Synced bool `json:"synced,omitempty"`
	// Members are the lost ranks of a failure of kind RankLost.
	Members []uint32 `json:"members,omitempty"`

	N       int         `json:"n,omitempty"`
	In      string      `json:"input,omitempty"`
	Page    int         `json:"page,omitempty"` // of the input, from 1; 0 unless each page is an image
	Out     string      `json:"output,omitempty"`
	Size    int64       `json:"size,omitempty"`     // of the input
	ModTime int64       `json:"mod_time,omitempty"` // of the input, ns
	Sample  []byte      `json:"sample,omitempty"`   // checksum of parts of the input
	With    string      `json:"with,omitempty"`     // checksum of the partners
	State   string      `json:"state,omitempty"`
	Kind    string      `json:"kind,omitempty"`    // of a failure
	Reason  notice.Text `json:"reason,omitempty"`  // of a failure
	Paged   bool        `json:"paged,omitempty"`   // it failed because only one page can be chosen
	Bytes   int64       `json:"bytes,omitempty"`   // of the output
	Written []byte      `json:"written,omitempty"` // checksum of parts of the output, with Job.Update
	Folder  string      `json:"folder,omitempty"`  // the format of an output of many files
	Durable bool        `json:"durable,omitempty"`
	Width   int         `json:"width,omitempty"` // of the input
	Height  int         `json:"height,omitempty"`
	Rank    int         `json:"rank,omitempty"`
	Large   bool        `json:"large,omitempty"` // it exceeds Job.Split or Job.ImageMemory; the journal leaves it out

	Polygon raster.Polygon `json:"polygon,omitzero"` // as in Entry

	OutWidth  int `json:"output_width,omitempty"`
	OutHeight int `json:"output_height,omitempty"`
	// Marked is the result of files.Mark for the output. The journal has it only with Job.Update.
	Marked *files.Stamp `json:"marked,omitempty"`

	// Only images with addresses have these fields.
	Tag       string `json:"tag,omitempty"`        // the ETag of the input
	PageCount int    `json:"page_count,omitempty"` // of the input; 0 unless the launcher has counted
	Format    string `json:"format,omitempty"`     // of the input
	OutputTag string `json:"output_tag,omitempty"` // the ETag of the output, or a checksum of those of its objects
	Outage    int    `json:"outage,omitempty"`     // the weight of a store's error; see FullOutage

	Revisions recipe.Revisions `json:"revisions,omitempty"` // of the code that made the output
	Build     string           `json:"build,omitempty"`     // that made or confirmed it; another build may know more corrections
	// Defaults is OfConvert, unless an earlier release has made the output; see package migrations.
	Defaults string `json:"defaults,omitempty"`
	// Chain is the ChainSum of the operations if the image is deep or has nodata. The identity of a job may
	// not tell an omitted level from its default for 8 bits.
	Chain string `json:"chain,omitempty"`

	Table  *Rows `json:"table,omitempty"`  // nil unless the journal has all rows of the image's table
	Planes int   `json:"planes,omitempty"` // of a stack; Width and Height are those of the first

	Seams *kernels.SeamCounts `json:"seams,omitempty"` // with returns=labels

	Notices    notice.List `json:"noted,omitempty"`
	OldNotices []string    `json:"notices,omitempty"` // of earlier versions; reading moves them to Notices
	Seconds    float64     `json:"seconds,omitempty"` // from opening the input to committing the output

	// Only images with python or exec have these fields.
	Trial     *Trial `json:"trial,omitempty"`     // nil if the operations name their results
	Borrowed  bool   `json:"borrowed,omitempty"`  // the Trial was that of another image
	Differs   bool   `json:"differs,omitempty"`   // the result has another type or other bands than expected
	Traceback string `json:"traceback,omitempty"` // the lines after Reason; the journal leaves them out
	// Blocks is zero without a mask.
	Blocks recipe.Blocks `json:"blocks,omitzero"`

	// Headers is the result of Dispatcher.Headers. Such a record has no state.
	Headers json.RawMessage `json:"headers,omitempty"`

	output   []byte // a small one on its way to the Dispatcher, or nil
	unproven bool   // the output may have been lost when the machine went down
}

// ChainSum returns a checksum of operations.
func ChainSum(ops []string) string {
	return strconv.FormatUint(xxh3.HashString(strings.Join(kernels.WithoutTimeouts(ops), "\x00")), 16)
}

// ends reports whether the record is of an image that is done or has failed.
func (r *Record) ends() bool { return r.State == Done || r.State == Failed }
