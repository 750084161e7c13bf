package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/cmd/internal/server"
	"halorun/cmd/internal/server/pool"
	"halorun/comm"
	"halorun/internal/codec/npy"
	"halorun/internal/notice"
	"halorun/internal/sleep"
	"halorun/internal/version"
	"halorun/job"
	"halorun/job/member"
	"halorun/kernels/dtype"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/roster"
	"halorun/launcher/signals"
	"halorun/launcher/spmd"
	"halorun/launcher/spmd/program"
	"halorun/ranks"
	"halorun/ranks/meter"
	"halorun/ranks/sink"
)

// kind has the code of the launcher and of the ranks. The results go to the folder out.
type kind struct {
	launch  func(p *proc, out string) error
	rank    func(*proc, *client.Rank) error
	request func(p *proc, out string) job.Request // of launch; nil for a server and an SPMD program
}

var kinds = map[string]kind{
	"halo":      convert("large.pgm", "a.pgm", "blur:size=9"),
	"stream":    convert("large.pgm", "a.jpg", "blur:size=5"),
	"entries":   convert("../photo.jpg", "a.tif", "blur:size=5"),
	"decision":  convert("large.pgm", "a.png", "blur:size=3", "otsu", "dilate"),
	"rotation":  convert("large.pgm", "a.tif", "blur:size=3", "rotate:180"),
	"pyramid":   convert("../narrow.pgm", "a.ome.tif", "blur:size=3"),
	"blocks":    convert("../narrow.pgm", "a.tif", "blur:size=3"),
	"zarr":      convert("../narrow.pgm", "a.ome.zarr", "blur:size=3"),
	"decoded":   convert("../photo.png", "a.jpg", "blur:size=3"),
	"threshold": convert("large.pgm", "a.pgm", "blur:size=3", "otsu", "dilate"),
	"unequal":   convert("../unequal.pgm", "a.tif", "blur:size=3"),
	"stack":     convert("../stack.npy", "a.npy", "blur:size=3", "otsu", "dilate"),
	"volume":    convert("../stack.npy", "a.npy", "blur:size=3,size-z=3", "otsu:over=volume", "dilate"),

	"linked rows":    convert("../linked.pgm", "a.pgm", "blur:size=3"),
	"linked entries": convert("../linked.jpg", "a.jpg", "blur:size=3"),
	"linked turns":   convert("../linked.png", "a.jpg", "blur:size=3"),
	"linked pieces":  convert("../linked.jpg", "a.tif", "invert"),

	"folder": convert("", "", "blur:size=5"),
	"server": {launch: serve, rank: imageRank},
	"spmd":   {launch: launchProgram, rank: programRank},
}

// root has the folder "in" with the inputs, and a folder for each run. realRoot is root without links.
var root, realRoot string

// block is the side of the chunks of an OUTPUT.
const block = 16

const smallImages = 10

func input(name string) string { return filepath.Join(root, "in", name) }

func writeInputs() error {
	random := rand.NewChaCha8([32]byte{})
	write := func(name string, width, height int) error {
		samples := make([]byte, width*height)
		random.Read(samples)
		return os.WriteFile(input(name), fmt.Appendf(nil, "P5 %d %d 255\n%s", width, height, samples), 0o666)
	}
	err := errors.Join(os.Mkdir(input(""), 0o777), write("large.pgm", 192, 128), write("../narrow.pgm", 2*block, 128))
	for i := range smallImages {
		err = errors.Join(err, write(fmt.Sprint(i, ".pgm"), 200, 8))
	}

	// These lie beside the folder, so that each concerns only one kind of job.
	const third = 192 * 128 / 3 // only the middle one has noise, so the parts of the result differ in size
	unequal := make([]byte, 3*third)
	random.Read(unequal[third : 2*third])
	err = errors.Join(err, os.WriteFile(input("../unequal.pgm"), append([]byte("P5 192 128 255\n"), unequal...), 0o666))
	planes := make([]byte, 3*64*192)
	random.Read(planes)
	err = errors.Join(err, os.WriteFile(input("../stack.npy"), append(npy.BeginShape(dtype.Uint8, []int{3, 64, 192}), planes...), 0o666))
	photo, asJPEG, asPNG := image.NewGray(image.Rect(0, 0, 512, 128)), new(bytes.Buffer), new(bytes.Buffer)
	random.Read(photo.Pix)
	err = errors.Join(err, jpeg.Encode(asJPEG, photo, nil), png.Encode(asPNG, photo.SubImage(image.Rect(0, 0, 64, 128))))
	err = errors.Join(err, os.WriteFile(input("../photo.jpg"), asJPEG.Bytes(), 0o666))
	return errors.Join(err, os.WriteFile(input("../photo.png"), asPNG.Bytes(), 0o666))
}

// config returns what the flags of a command would give.
func (p *proc) config() (launcher.Setup, client.Network) {
	c := launcher.Setup{
		System: p, Fleet: p.fleet, Name: p.host.name, Fanout: p.Fanout,
		Executable: "simulated-halorun", RemotePath: "simulated-halorun", SSH: []string{"simulated-ssh"},
		Policy: roster.Policy{Heartbeat: p.Heartbeat, Shrink: p.Shrink, MaxRestarts: 3, RestartsInRow: true, SkipUnreachable: p.Skip},
	}
	for n := range p.Hosts {
		switch {
		case n == head && p.IdleHead:
			continue
		case n == p.Hosts-1 && p.Spare:
			c.Spares = []int{len(c.Hosts)}
		default:
			for range p.Slots {
				c.Placement = append(c.Placement, len(c.Hosts))
			}
		}
		c.Hosts = append(c.Hosts, p.entry(n))
	}

	n := client.Network{Heartbeat: p.Heartbeat, NoEncrypt: !p.Encrypt}
	if p.FewPorts {
		n.Ports = "20000-20100"
	}
	return c, n
}

// logger passes messages on.
type logger struct {
	slog.Handler
	take func(text string)
}

func (logger) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

func (l logger) Handle(_ context.Context, r slog.Record) error {
	for a := range r.Attrs {
		r.Message += " " + a.String()
	}
	l.take(r.Message)
	return nil
}

// convert returns a job on one image, or without a name on the folder of all.
func convert(from, to string, ops ...string) kind {
	request := func(p *proc, out string) job.Request {
		r := job.Request{
			Input: input(from), Output: filepath.Join(out, to), Options: ranks.Options{TileRows: 8, Split: 10_000},
			Checkpoint: job.Checkpoint{Mode: p.Checkpoint, Every: 5 * p.Pace, Root: p.jobsRoot(), Shared: p.SharedDisk, Resume: p.Resume},
			Hooks: job.Hooks{Events: p.event, Lines: func(rank int, host, _, line, _ string) error {
				p.note("rank %d on %s prints: %s", rank, host, line)
				return nil
			}}, Log: slog.New(logger{take: func(text string) { p.note("%s", text) }}),
		}
		r.Ops = ops
		r.Overwrite = true // a snapshot lacks the attribute that marks a file as a result
		if p.Kind == "blocks" || p.Kind == "unequal" || p.Kind == "linked pieces" || strings.Contains(to, ".ome.") {
			r.Block = block
		}
		if from == "../stack.npy" {
			r.Read.Axes = "zyx"
		}
		switch {
		case p.Kind == "unequal":
			r.Compression = "deflate"
		case filepath.Ext(to) == ".tif":
			r.Compression = "none" // so ranks can write in place
		case filepath.Ext(to) == ".jpg":
			r.Quality = 95
		}
		r.Inject = []member.Injection{{What: member.Slow}} // so the launcher expects a long job
		r.Launch, r.Network = p.config()
		if from == "" {
			r.Many = new(job.Many)
		}
		return r
	}

	launch := func(p *proc, out string) error {
		ctx, cancel := context.WithTimeoutCause(p.job, cmp.Or(p.Timeout, 24*time.Hour), signals.TimedOut{After: p.Timeout})
		defer cancel()
		report, err := job.Run(ctx, request(p, out))
		p.report = report
		return err
	}
	return kind{launch, imageRank, request}
}

func imageRank(p *proc, self *client.Rank) error {
	// On a host with its own disk, the job's paths lead elsewhere.
	text, checkpoints := self.Spec, p.jobsRoot()
	if !p.SharedDisk && p.host.number != head {
		text, checkpoints = []byte(strings.NewReplacer(root, p.host.disk, realRoot, p.host.disk).Replace(string(text))), p.host.disk
	}
	if p.Heads != nil && p.candidateOn(p.host) == nil {
		checkpoints = p.host.disk
	}
	spec := member.Spec{Transport: p}
	if err := json.Unmarshal(text, &spec); err != nil {
		return err
	}
	options := &spec.Job.Checkpoint
	if spec.Folder != nil {
		options = &spec.Folder.Checkpoint
	}
	if options.Dir != "" && !filepath.IsAbs(options.Dir) {
		options.Dir = filepath.Join(checkpoints, options.Dir)
	}

	if p.Heads == nil { // the auditor knows the epochs of only one head
		p.mu.Lock()
		p.writers[fmt.Sprintf("%s-m%d", options.Name, self.Member)] = p
		p.mu.Unlock()
		go p.followEpochs(self)
		spec.Job.Sink = func(c sink.Config) sink.Sink {
			return &auditor{Sink: sink.New(c), proc: p, output: c, options: *options}
		}
	}

	spec.Inject = nil
	return spec.Work(p.ctx, self, time.Now(), meter.Probe{Fault: p.beforeWrite, At: func(step string, _ int) {
		switch step {
		case "compute":
			p.compute()
		case "finish":
			p.reach(step)
		case "search":
			p.reach(step)
			sleep.For(p.ctx, p.Pace/4)
		}
	}})
}

// serve gives the ranks of a server some images, as its queue would.
func serve(p *proc, out string) error {
	c := pool.Config{Dir: out, Temp: filepath.Join(out, ".temp")}
	c.Log = slog.New(logger{take: func(text string) { p.event(roster.Event{Kind: "log", What: text}) }})
	c.Launch.Setup, c.Network = p.config()
	c.Launch.RestartWindow = time.Hour
	ranks, err := pool.Start(p.job, c)
	if err != nil {
		return err
	}
	defer ranks.Close(p.job)

	clients, ctx := errgroup.WithContext(p.job)
	clients.SetLimit(4)
	for i := range smallImages {
		name := fmt.Sprint(i, ".pgm")
		image := server.Image{Name: name, Input: input(name), Output: filepath.Join(out, name), Time: time.Hour}
		image.Ops, image.Format, image.Read.MaxPixels = []string{"blur:size=5"}, "pgm", job.DefaultMaxPixels
		clients.Go(func() (err error) {
			for range 3 {
				if _, err = ranks.Do(ctx, image); !errors.Is(err, server.ErrLater) || !sleep.For(ctx, time.Second) {
					break
				}
			}
			return err
		})
	}
	if err = clients.Wait(); err == nil {
		p.awaitHosts()
	}
	return err
}

func launchProgram(p *proc, _ string) error {
	var c launcher.Config
	c.Setup, _ = p.config()
	c.Size, c.Version, c.Events = len(c.Placement), version.Build(), p.event
	c.Notices = func(text notice.Text) { p.note("%s", text) }
	return program.Launch(p.job, c)
}

// programRank passes numbers around a ring, and adds them up. The sum is the same for any ranks.
func programRank(p *proc, self *client.Rank) error {
	const steps = 6
	process := program.Process{Network: client.Network{Heartbeat: launcher.DefaultHeartbeat}}
	program.Run(self, process, func(ctx context.Context, w *comm.World) error {
		step, saved, err := spmd.Restore(ctx)
		if err != nil {
			return err
		}
		numbers := make([]uint32, 1024)
		copy(comm.Bytes(numbers), saved)

		for ; step < steps; step++ {
			if step%w.Size() == w.Rank() {
				p.compute()
			}
			for i := w.Rank(); i < len(numbers); i += w.Size() {
				numbers[i] += uint32(i << step)
			}
			if err := rotate(ctx, w, comm.Bytes(numbers), 1+step); err != nil {
				return err
			}
			if err := spmd.Save(ctx, step+1, comm.Bytes(numbers)); err != nil {
				return err
			}
		}

		if err := comm.Reduce(ctx, w, 0, numbers, comm.Sum); err != nil || w.Rank() > 0 {
			return err
		}
		return os.WriteFile(filepath.Join(p.out(), "sum"), comm.Bytes(numbers), 0o666)
	})
	return nil
}

// rotate moves the bytes of each rank some ranks further.
func rotate(ctx context.Context, w *comm.World, b []byte, by int) error {
	if by %= w.Size(); by == 0 {
		return nil
	}
	to, from := (w.Rank()+by)%w.Size(), (w.Rank()+w.Size()-by)%w.Size()
	_, err := w.Sendrecv(ctx, to, 1, [][]byte{bytes.Clone(b)}, from, 1, [][]byte{b})
	return err
}
