package job

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/internal/machine"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/table"
	"halorun/job/listing"
	"halorun/job/member"
	"halorun/job/migrations"
	"halorun/job/originals"
	"halorun/kernels"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// Request describes a job, and who gets its output and messages. Nothing changes it once the job runs: what
// inspecting finds out is in the prepared job. Input and Output are required.
// Without Launch.Hosts, the job uses Launch.Size ranks on this machine, or one for each core.
type Request struct {
	ID     string // of this attempt: eight hexadecimal digits; "" creates one
	Origin Origin // for the report

	// Input and Output are files; "-" means Stdin or Stdout. For many images, Input is a folder,
	// a pattern such as 'photos/*.jpg', or @ and the name of a list.
	Input, Output string
	Stdin, Stdout *os.File
	Table         string // file or address for the table of objects; "" if none is wanted
	Many          *Many  // set if INPUT is many images or pages
	// Ask, unless nil, replaces INPUT and OUTPUT of a job with Many. The job ends when it returns.
	// It must return when its context ends.
	Ask func(context.Context, Compute)
	// Tables is set by ParseTable if the name of the table has fields. The job then creates missing folders.
	Tables     *listing.Tables
	Detections table.Detections
	// Stacked says how INPUT names its files, if Read.Along or the reader makes them one image.
	// Only List, End, Dir and File count. nil stands for a folder or a pattern.
	Stacked *Many
	Groups  *listing.Grouping // nil unless INPUT is a pattern with named parts
	// FollowLinks makes the search of INPUT enter symbolic links to folders.
	FollowLinks bool
	Exclude     listing.Exclusions
	// ImagesLog is a file that gets a line of JSON for each of many images, or for each plane of a stack.
	ImagesLog string
	// NeedsPlanes, if set, is the error of a job with one image that is not a stack.
	NeedsPlanes error
	// InputQuery says that Input or a partner was a URL with more than its public part.
	InputQuery bool
	// Store has the files. Without its Remote, every name is a path.
	Store anywhere.Store
	// Admit checks an address in a list, and returns it without secrets.
	// Input and Output have passed it. It may be nil.
	Admit func(name string) (string, error)

	// Without a Format, the name of OUTPUT decides. With raster.NoImage, OUTPUT is the table.
	// Each File of Read.With is a pattern, which the name of each image fills in.
	recipe.Recipe
	Parent    *metadata.Parent // the result of FindParent
	KeepTimes bool             // outputs, which must be on a disk, get the modification times of their inputs
	Overwrite bool             // replace outputs that are folders, and make no backups
	Results   originals.History
	// Existing, if set, is the error of a job with Checkpoint.Resume whose OUTPUT is not its own earlier result.
	Existing error

	Launch  launcher.Setup
	Network client.Network
	ranks.Options
	machine.Resources
	Python string // the interpreter of the operation python on each host; "" is python3
	// PythonEnv is an archive of conda-pack or venv-pack, in which code and readers run on all
	// hosts, or "". If it names needs (see pythonenv.NamesNeeds), the job makes the archive for
	// the interpreter BasePython, and adds Packages.
	PythonEnv, BasePython string
	Packages              []string
	// Send has the files and folders that all hosts get for python and exec. Those in Unsent are left out of
	// folders, like the job's own inputs and outputs.
	Send, Unsent []string
	// OwnThreads limits python and exec to Threads. Otherwise each rank may use its share of its host's cores.
	OwnThreads bool
	// InProcess allows this process to do a small image itself, which takes less time than starting
	// ranks, and to start fewer ranks for little work.
	InProcess bool
	// ChoseRanks says that the user has chosen the number of ranks or their hosts.
	ChoseRanks bool

	Checkpoint Checkpoint
	Requeued   Requeued
	Inject     []member.Injection // failures for tests

	Board     *observe.Board // receives the state of the job; may be nil
	Log       *slog.Logger   // messages for users; may be nil
	OutputDir string         // gets one file for each rank, with the lines that it prints
	TagOutput bool           // put the rank and the host before each line
	Hooks
	former migrations.Former
	// Wording spells options for the user. nil is notice.Neutral.
	Wording notice.Wording
	// ToRepeat ends the logged notices that invite another run, if the same command would not replace OUTPUT.
	ToRepeat string

	diverted string // OUTPUT before Divert, whose images are not inputs
}

// Hooks connect a job with the command that runs it. Each may be nil.
type Hooks struct {
	Events  func(roster.Event)
	Started func([]launcher.HostResult) // gets the hosts when none is late any more
	// Lines gets the lines that ranks print if OutputDir is "". tagged is the line with its tag.
	Lines func(rank int, host, stream, line, tagged string) error
	// Suspend gets a function to pause the job. The job continues when the function returns.
	Suspend <-chan func()
	Save    <-chan os.Signal // makes all ranks write their checkpoints to the disk
}

// Checkpoint says what a job stores for a later attempt, and whether it continues an earlier job.
type Checkpoint struct {
	Mode    string        // one of the modes of package checkpoint; "" means off
	Every   time.Duration // the interval for CheckpointEvery
	Root    string        // folder of all jobs, which may be an address; see jobs.Root
	Shared  bool          // Root is the same folder on all hosts
	Resume  bool
	Standby bool   // Resume, but after waiting for another head
	ID      string // of the earlier job; "" finds it by INPUT, OUTPUT and operations
	Full    bool   // compare all of INPUT, not only parts

	Flags map[string][]string // stored with the job for 'halorun resume'
	Hosts []string            // the lines of the hostfile, in case it cannot be read again
	Login string              // the --login that 'halorun resume' needs in order to read Flags
	// Settings returns the settings for Flags. It is needed for jobs of an earlier version, which
	// stored only Flags.
	Settings func(flags map[string][]string) map[string]string
}

// DefaultMaxPixels limits the size of images.
const DefaultMaxPixels = 1 << 36

// withDefaults returns a copy in which nothing is left open.
func (o Request) withDefaults() *Request {
	o.Recipe = o.Simplified()
	if o.ID == "" {
		o.ID = NewID()
	}
	if o.Read.MaxPixels == 0 {
		o.Read.MaxPixels = DefaultMaxPixels
	}
	if format := o.FolderFormat(); raster.Named(format).Folder {
		o.Format = format // its defaults differ, so keys must name it
	}
	if o.OnlyTable() {
		o.Table = o.Output
	}
	if o.Checkpoint.mayRerun() && o.Many == nil {
		o.Fsync = true // the receipt must not outlast OUTPUT in a power cut
	}

	o.Threads = max(1, o.Threads)
	if l := &o.Launch; len(l.Hosts) == 0 {
		name, _ := os.Hostname()
		l.Hosts, l.Placement = []hostfiles.Host{{Name: name}}, make([]int, cmp.Or(l.Size, platform.CPUs()))
	}

	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Board == nil {
		o.Board = observe.NewBoard(observe.Job{ID: o.ID, Run: o.ID})
	}
	if o.Events == nil {
		o.Events = func(roster.Event) {}
	}
	if o.Lines == nil {
		o.Lines = func(int, string, string, string, string) error { return nil }
	}
	return &o
}

// Settings returns the settings of the Recipe, the partners, and the options that affect the names of outputs.
// A job can only be resumed with the same settings.
func (o *Request) Settings() map[string]string {
	settings := o.Recipe.Settings()
	if o.Many != nil && o.Many.Pages && o.Read.LastPage == 0 {
		settings["page"] = "all"
	}
	if o.Many != nil && o.Many.Name != "" {
		settings["output-name"] = o.Many.Name
	}
	if all := o.Read.Partners(); all != nil {
		settings["with"] = partnersText(all)
	}
	if mask := o.Read.MaskFile(); mask != nil {
		settings["mask"] = mask.OwnName()
	}
	if grid := o.Read.GridFile(); grid != nil {
		settings["grid"] = grid.OwnName()
	}
	if grid := o.Read.ResliceFile(); grid != nil {
		settings["reslice"] = grid.OwnName()
	}
	for _, with := range o.Read.With {
		if with.Nodata != "" {
			settings["with-nodata"] = strings.TrimSpace(settings["with-nodata"] + " " + with.Name + "=" + with.Nodata)
		}
	}
	return settings
}

// Many describes a job with many images.
type Many struct {
	List  string // file with their names; "-" is Stdin; "" if INPUT is not a list
	End   byte   // the byte after each name in the list
	Dir   string // folder for relative names in the list
	Pages bool   // treat each page as an image
	File  bool   // INPUT is a single file with several pages or polygons
	// Update leaves out the images that have not changed since an earlier job with Update.
	Update bool
	// Index makes OUTPUT one file, an index of the images. The job has no operations.
	Index bool

	Name     string // pattern for names of outputs; see listing.ParsePattern
	FailFast bool   // end the job when the first image fails
	Allowed  Allowance

	// Skipped, if set, gets a line about each failed image of an index whose job succeeds.
	Skipped func(line string)
}

// Allowance is how many images may fail without failing the job. The larger of the two limits
// counts.
type Allowance struct {
	Number  int
	Percent float64 // of all images
}

func (a Allowance) covers(failed, of int) bool {
	return failed <= a.Number || float64(failed)*100 <= a.Percent*float64(of)
}

// pattern returns the pattern for names of outputs.
func (o *Request) pattern(r recipe.Recipe) (*listing.Pattern, error) {
	m := cmp.Or(o.Many, new(Many))
	if m.Pages && kernels.RunsCode(r.Ops) && slices.ContainsFunc(r.Chain().UserCode(), func(c kernels.UserCode) bool { return c.Frames > 0 }) {
		return nil, optionErrorf("page", "halo-t needs the frames together; leave out option page, and write a video, a table or a stack")
	}
	name := m.Name
	if name == "" && m.Pages {
		name = listing.DefaultPagePattern
	}
	p, err := listing.ParsePattern(name, r.Format, o.Groups)
	if err != nil {
		return nil, &OptionError{"output-name", err}
	}
	p.Tiling, p.ByReader, p.Loose = r.Tiling, r.Read.Reader != nil, r.OutputKind().IsLoose()
	p.Tiling.Pyramid = r.Pyramid || r.Read.Reader != nil // so results are TIFFs, which hold whatever a reader gives
	p.Masks = r.MakesMask()
	p.InZarr = (r.Cuts() || r.CutsPolygons()) && strings.Contains(storage.Public(o.Input), ".zarr/")
	return p, nil
}

// Words finishes a message for the user.
func (o *Request) Words(t notice.Text) string { return t.In(o.Wording) }
