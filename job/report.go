package job

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/raster/formats"
	"halorun/internal/recipe"
	"halorun/internal/storage/web"
	"halorun/internal/version"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/launcher"
	"halorun/launcher/control"
	"halorun/launcher/observe"
	"halorun/launcher/observe/messages"
	"halorun/launcher/roster"
	"halorun/ranks/meter"
)

// Report describes a job and how it ended. Scripts rely on its JSON names.
type Report struct {
	Version     string          `json:"version"`
	Job         string          `json:"job"`
	State       string          `json:"state"` // done, failed, interrupted or timeout
	ExitStatus  int             `json:"exit_status"`
	Error       string          `json:"error"`
	Traceback   string          `json:"traceback,omitempty"` // of python or exec, after Error
	Size        int             `json:"size"`
	Epochs      int             `json:"epochs"`
	Restarts    int             `json:"restarts"`
	WallSeconds float64         `json:"wall_seconds"`
	Input       ImageReport     `json:"input"`
	With        []PartnerReport `json:"with,omitempty"`
	Mask        *MaskReport     `json:"mask,omitempty"`
	Output      ImageReport     `json:"output"`
	Images      *ImagesReport   `json:"pictures,omitempty"` // if there are many images
	Objects     *int64          `json:"objects,omitempty"`  // rows of the table, if there is one
	Ops         []string        `json:"ops"`                // in normal form
	BindTo      string          `json:"bind_to"`
	Ranks       []RankReport    `json:"ranks"`
	Head        *RankReport     `json:"head"` // the source and sink, if it is not a rank
	Hosts       []HostReport    `json:"hosts"`
	Launcher    LauncherReport  `json:"launcher"`
	Stores      web.Counts      `json:"stores,omitzero"` // of the launcher and all members
	Events      []roster.Event  `json:"events"`
	Verdict
	Origin
	Date time.Time `json:"date"` // when the attempt began

	Environments []EnvironmentReport `json:"environments,omitempty"` // of the operation python
	Packages     map[string]string   `json:"packages,omitempty"`     // the versions that uv has chosen
	Backups      []string            `json:"backups,omitempty"`      // of the originals that were replaced
	Seams        *kernels.SeamCounts `json:"seams,omitempty"`        // with returns=labels
	Notices      []string            `json:"notices,omitempty"`      // about images, including the verbose ones

	// BytesBefore and BytesAfter are the sizes of the inputs that this attempt has done, and in a
	// folder of their outputs.
	BytesBefore, BytesAfter int64 `json:"-"`
	Pixels                  int64 `json:"-"` // of those inputs, in a job on many images

	// Resumable says that the job failed, and that its finished work is kept for another attempt.
	Resumable bool `json:"-"`
	began     time.Time
	wording   notice.Wording
	ownCounts func() web.Counts
	processes []process
	opening   float64 // seconds that the launcher waited for INPUT, which may be a pipe
	figures   figures

	environments *environments
	standstill   string // for what the ranks were waiting at their end
}

// Origin says how a job was started.
type Origin struct {
	Command []string            `json:"command,omitempty"`
	Flags   map[string][]string `json:"flags,omitempty"` // that were set, by any source
}

// WithStandstill adds to the error of a job that has timed out for what it was waiting.
func (r *Report) WithStandstill(err error) error {
	if Status(err) != control.StatusTimeout || r.standstill == "" {
		return err
	}
	return fmt.Errorf("%w; %s", err, r.standstill)
}

type ImageReport struct {
	Path     string `json:"path"`
	Width    int    `json:"width"`
	Height   int    `json:"height"`
	Channels int    `json:"channels"`
	Depth    int    `json:"depth"` // bits per sample
	Format   string `json:"format"`
	Codec    string `json:"codec"`

	Type   dtype.Type   `json:"type"` // of the samples that operations get, or that are written
	Nodata dtype.Nodata `json:"nodata,omitempty"`
	// Assumed says that channels, depth and type are unknown until a trial call of python or exec.
	Assumed bool `json:"assumed,omitempty"`
}

// PartnerReport names another input. For many images, Path may have placeholders.
type PartnerReport struct {
	Name string `json:"name"`
	Path string `json:"path"`
}

// MaskReport names the mask, as a PartnerReport would. For many images, Blocks counts those that are done.
type MaskReport struct {
	Path   string        `json:"path"`
	Blocks recipe.Blocks `json:"blocks,omitzero"`
}

type RankReport struct {
	Rank             int     `json:"rank"`
	Host             string  `json:"host"`
	PID              int     `json:"pid"`
	Threads          int     `json:"threads"`
	CPUs             []int   `json:"cpus"` // that it was bound to; null if it was not
	rankstats.Report         // sums over all members that were this rank
	CPUSeconds       float64 `json:"cpu_seconds"`
	Images           int64   `json:"pictures,omitempty"` // done by this rank, if there are many
	Restarts         int     `json:"restarts"`
	LostSeconds      float64 `json:"lost_seconds"` // from each loss until all ranks reconnected
	MaxRSSBytes      int64   `json:"max_rss_bytes"`
	// CodeMaxRSSBytes is the peak resident memory of the rank's processes for python and exec.
	CodeMaxRSSBytes int64 `json:"code_max_rss_bytes,omitempty"`
}

// HostReport describes a host with an agent.
type HostReport struct {
	Host           string  `json:"host"`
	Local          bool    `json:"local"`
	Error          string  `json:"error"`
	ConnectSeconds float64 `json:"connect_seconds"`
	SentBytes      int     `json:"sent_bytes"`           // of the program, if the host lacked it
	Fetched        bool    `json:"fetched"`              // the program came from another host instead
	FileBytes      int64   `json:"file_bytes,omitempty"` // of option send, if the host lacked them
	FilesFrom      string  `json:"files_from,omitempty"` // the host that passed them on; "" is the head
	Load
	Stores web.Counts `json:"stores,omitzero"`
}

type LauncherReport struct {
	MaxRSSBytes int64      `json:"max_rss_bytes"`
	Stores      web.Counts `json:"stores,omitzero"`
}

// NewReport returns the report of a job that has not begun.
func (o *Request) NewReport() *Report {
	r := &Report{
		Version: version.Build(), Job: o.ID, Size: len(o.Launch.Placement), BindTo: "none", Ops: []string{}, Ranks: []RankReport{}, Hosts: []HostReport{},
		Events: []roster.Event{}, began: time.Now(), wording: o.Wording, ownCounts: o.Store.Remote.Counts, environments: newEnvironments(),
	}
	r.Input.Path, r.Output.Path, r.With = o.Input, o.Output, partnerReports(o.Read.With)
	r.Mask = maskReport(o.Read.With, recipe.Blocks{})
	r.Origin, r.Date = o.Origin, r.began.UTC().Truncate(time.Second)
	if o.Launch.Bind {
		r.BindTo = "core"
	}
	return r
}

// describe adds the data from INPUT's header.
func (r *Report) describe(p *recipe.Image) {
	in := p.Input
	r.Ops, r.figures.serial = p.Ops, !p.Direct
	r.figures.gzipped = in.Format == formats.GzippedNIfTI
	r.Input = ImageReport{r.Input.Path, in.Width, in.Height, in.Channels, in.Depth, in.Format, in.Codec, in.Type, in.Nodata, false}
	r.describeOutput(p.Output)
	r.Output.Assumed = p.Untried
}

func (r *Report) describeOutput(out raster.Output) {
	if out.Format == raster.NoImage {
		out = raster.Output{Format: out.Format}
	}
	r.figures.whole = out.Beside() > 0
	r.figures.joined = out.OutputKind().Join != nil
	r.Output = ImageReport{r.Output.Path, out.Width, out.Height, out.Channels, 8 * out.Type.Bytes(), out.Format, out.Codec(), out.Type, out.Nodata, false}
}

// Serial reports whether one thread must decode all of INPUT.
func (r *Report) Serial() bool { return r.figures.serial }

// launched adds the launcher's result.
func (r *Report) launched(l *launcher.Result) {
	r.Epochs, r.Restarts = l.Epochs, l.Restarts
	r.Events = append(r.Events, l.Events...)
	r.Environments = r.environments.report()
	lostOn := make(map[uint32]string)
	for _, e := range l.Events {
		if e.Kind == roster.RankReplaced {
			lostOn[e.Member] = e.Host
		}
	}
	all := slices.Clip(l.Ranks)
	if l.Head != nil {
		all = append(all, *l.Head)
	}
	members := make([][]process, len(all))
	for i := range all {
		members[i] = processesOf(&all[i], lostOn)
	}
	r.processes, r.Size = slices.Concat(members...), len(l.Ranks)

	known := saved(r.processes)
	for i := range l.Ranks {
		r.Ranks = append(r.Ranks, newRankReport(&all[i], members[i], known))
	}
	if l.Head != nil {
		r.Head = new(newRankReport(l.Head, members[r.Size], known))
	}
	for _, h := range l.Hosts {
		one := HostReport{Host: h.Host.Name, Local: h.Local, ConnectSeconds: h.Connected.Seconds(), SentBytes: h.Sent, Fetched: h.Fetched}
		one.FileBytes, one.FilesFrom = h.Files.Bytes, h.Files.From
		if h.Err != nil {
			one.Error = messages.OneLine(h.Err.Error())
		}
		r.Hosts = append(r.Hosts, one)
	}
}

func newRankReport(rank *roster.RankResult, members []process, known *savedTiles) RankReport {
	one := RankReport{
		Rank: rank.Rank, Host: rank.Host, PID: rank.PID, Threads: rank.Threads, CPUs: rank.CPUs, MaxRSSBytes: rank.MaxRSSBytes,
		Restarts: rank.Restarts, LostSeconds: rank.LostSeconds,
	}
	for _, p := range members {
		one.Add(&p.Report)
		one.Images += p.Images
		one.CPUSeconds += p.CPUSeconds
		if p.lost == nil {
			one.KernelPath, one.Transport, one.CodeMaxRSSBytes = p.KernelPath, p.Transport, p.CodeMaxRSSBytes
			continue
		}
		// The tiles of a lost member are computed again, except those that the sink had received or
		// that other members found in the ledger.
		saved := known.restored[int(p.lost.Member)]
		for i, number := range p.lost.Numbers {
			saved += known.taken[meter.TakenKey(p.lost.First+uint32(i), number)]
		}
		again := min(max(0, p.Tiles-saved), known.again)
		known.again -= again
		one.TilesRedone += again
	}
	// Tiles may have different heights in different epochs.
	one.TilesRedone = min(one.TilesRedone, one.Tiles)
	return one
}

// savedTiles counts tiles that survived the loss of the member that computed them.
type savedTiles struct {
	restored map[int]int64    // found in the ledger, by the member that computed them
	taken    map[string]int64 // received by the sink; see ranks.Result
	again    int64            // how many tiles were computed more than once
}

// saved adds up the savedTiles from the results of all members.
func saved(all []process) *savedTiles {
	s := &savedTiles{restored: make(map[int]int64), taken: make(map[string]int64)}
	var planned, computed, redone int64
	tileRows := int64(1)
	for _, p := range all {
		if p.Planned > planned { // planned for the first epoch
			planned, tileRows = p.Planned, max(1, p.TileRows)
		}
		computed += p.Computed
		redone += p.TilesRedone
		if p.lost != nil {
			continue
		}
		for member, n := range p.RestoredOf {
			s.restored[member] += n
		}
		for key, n := range p.Taken {
			s.taken[key] += n
		}
	}
	s.again = max(0, (computed-planned+tileRows-1)/tileRows-redone)
	return s
}

// End sets how the job ended. An error with a method State() string has its own state; see
// observe.States.
func (r *Report) End(err error) {
	r.State, r.ExitStatus, r.Error, r.Traceback = stateOf(err), Status(err), "", Traceback(err)
	if err != nil {
		r.Error = Message(err).In(r.wording)
	}
	r.WallSeconds = time.Since(r.began).Seconds()
	r.Launcher.MaxRSSBytes = platform.This.MaxRSS()
	r.countStores()
}

// countStores adds up what all processes have asked of stores. The launcher counts for the head.
func (r *Report) countStores() {
	if r.ownCounts == nil {
		return
	}
	r.Launcher.Stores = r.ownCounts()
	r.Stores = r.Launcher.Stores
	on := make(map[string]web.Counts)
	if len(r.Hosts) > 0 {
		on[r.Hosts[0].Host] = r.Launcher.Stores
	}
	for _, p := range r.processes {
		r.Stores, on[p.host] = r.Stores.Plus(p.Stores), on[p.host].Plus(p.Stores)
	}
	for i := range r.Hosts {
		h := &r.Hosts[i]
		h.Stores = on[h.Host]
		delete(on, h.Host) // a host that came back is listed again
	}
}

// Ended returns the last message for those who watch the job.
func (r *Report) Ended() observe.End {
	b, _ := json.Marshal(r) // a Report can always be marshalled
	return observe.End{Time: time.Now(), State: r.State, ExitStatus: r.ExitStatus, Error: r.Error, Report: b}
}

// Write writes the report to a file or stream. A blocked stream is given up when ctx ends.
func (r *Report) Write(ctx context.Context, path string) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	p, err := files.NewPending(path)
	if err != nil {
		return err
	}
	return p.PutStream(ctx, append(b, '\n'))
}
