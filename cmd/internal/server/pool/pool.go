// Package pool keeps ranks running that compute the images of a server.
//
//	Server ──► Pool ──► folder.Dispatcher ──link──► ranks
//	                └─► launcher.Run, again whenever it ends
//
// A lost rank is replaced by the launcher and costs only its own images, which other ranks compute
// again. If too many ranks are lost within Launch.RestartWindow, the launcher gives up. The Pool then
// starts all ranks again after a pause. Images wait for them, or stay in the server's queue if that
// fails, too.
package pool

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"halorun/cmd/internal/server"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/sleep"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/client"
	"halorun/launcher/control"
	"halorun/launcher/direct"
	"halorun/launcher/roster"
	"halorun/ranks/folder"
)

// Config says where and how ranks run. Launch, Dir and Temp are required.
type Config struct {
	Launch  launcher.Config // with a Setup, and perhaps Started and HeadInterrupted
	Network client.Network
	machine.Resources
	Dir  string // contains all results
	Temp string // in Dir, for incomplete results; nothing else may use paths that begin with it
	Log  *slog.Logger
}

// Pool are ranks that stay up. It implements server.Ranks.
type Pool struct {
	Config
	ctx    context.Context
	cancel context.CancelFunc
	ended  chan struct{} // closed when no ranks run and none will be started

	mu         sync.Mutex
	dispatcher *folder.Dispatcher
	former     *folder.Dispatcher // of ranks that have ended, or nil
	stopped    bool
	starts     int
}

// Start starts the ranks. It returns when one of them is ready, or why none can be started.
func Start(ctx context.Context, c Config) (*Pool, error) {
	p := &Pool{Config: c, ended: make(chan struct{})}
	p.Threads = max(1, p.Threads)
	if p.Launch.Fleet == nil {
		p.Launch.Fleet = launcher.NewFleet()
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	failed := make(chan error, 1)
	run := p.next()
	go p.keep(run, failed)
	waiting, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case err := <-failed:
			cancel(err)
		case <-waiting.Done():
		}
	}()
	if err := p.Ping(waiting); err != nil {
		p.cancel()
		<-p.ended
		return nil, err
	}
	return p, nil
}

// Pauses before all ranks are started again. They grow while the ranks do not last.
const (
	firstPause = time.Second
	lastPause  = time.Minute
)

// keep runs the ranks, again and again, until the Pool is stopped. failed gets the first error.
func (p *Pool) keep(run func() error, failed chan<- error) {
	defer close(p.ended)
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		began := time.Now()
		err := run()
		select {
		case failed <- err:
		default:
		}
		if time.Since(began) > lastPause {
			pause = firstPause
		}
		if run = p.next(); run == nil || p.ctx.Err() != nil {
			return
		}
		p.Launch.SkipUnreachable = true // a dead host must not keep the others from working
		p.Log.Error(fmt.Sprintf("all ranks have ended; starting them again in %v", pause), "error", err)
		if !sleep.For(p.ctx, pause) {
			return
		}
	}
}

// next returns a function that runs all ranks until they end, or nil after Stop. Images wait for
// these ranks from now on.
func (p *Pool) next() func() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stopped {
		return nil
	}
	p.starts++
	job := folder.Job{
		Output: p.Dir, Temp: p.Temp + strconv.Itoa(p.starts), Serves: true,
		Split: folder.DefaultLarge, Resources: p.Resources,
		ImageMemory: folder.ImageMemoryOf(p.Memory), Patience: folder.DefaultPatience,
	}
	d := folder.NewDispatcher(job, nil)
	p.former, p.dispatcher = p.dispatcher, d
	return func() error {
		defer os.RemoveAll(job.Temp) // else the next server removes it
		defer d.Close()
		err := p.run(d, &job)
		if err == nil {
			err = errEnded
		}
		d.Fail(err)
		return err
	}
}

var errEnded = errors.New("the ranks have ended")

func (p *Pool) run(d *folder.Dispatcher, job *folder.Job) error {
	c := p.Launch
	if err := (member.Spec{Folder: job, Network: p.Network}).Configure(&c); err != nil {
		return err
	}
	c.Threads, c.Remove, c.Excused = p.Threads, []string{job.Temp}, d.Excused
	if c.SkipUnreachable {
		c.BeginAfter = launcher.QuickStart
	}
	c.Serve = func(member uint32, link *control.Link) { d.Serve(member, direct.ToRank(link, c.System)) }
	c.Lines = func(rank int, host, _, line string) { p.Log.Warn(line, "rank", rank, "host", host) }
	c.Events = func(e roster.Event) {
		if e.Planned() {
			p.Log.Info(e.String())
		} else if e.Action != "" {
			p.Log.Warn(e.String())
		}
	}
	c.Notices = func(text notice.Text) { p.Log.Info(text.String()) }
	_, err := launcher.Run(p.ctx, c)
	return err
}

func (p *Pool) current() *folder.Dispatcher {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dispatcher
}

// Do implements server.Ranks.
func (p *Pool) Do(ctx context.Context, image server.Image) (notices notice.List, err error) {
	e, err := folder.NewEntry(image.Input)
	if err != nil {
		return nil, err
	}
	if e.Out, err = filepath.Rel(p.Dir, image.Output); err != nil {
		return nil, err
	}
	e.Client, e.Preview, e.Time, e.Of = image.Client, image.Preview, image.Time, &image
	e.Recipe = &image.Recipe
	r, err := p.current().Do(ctx, e)
	switch {
	case err != nil && ctx.Err() != nil:
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w: %w", server.ErrLater, err)
	case r.State == folder.Done:
		return r.Notices, nil
	case r.Kind == folder.DiskFull:
		return nil, fmt.Errorf("%w: %s", server.ErrDiskFull, r.Reason)
	case r.Kind == folder.IOError:
		return nil, r.Reason.Err()
	}
	return nil, &server.ImageError{Name: image.Name, Reason: r.Reason}
}

// errStopping is why images wait that no rank has begun when the server ends.
var errStopping = errors.New("the server is stopping")

// Stop implements server.Ranks.
func (p *Pool) Stop() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stopped = true
	p.dispatcher.Stop(errStopping)
}

// Ping implements server.Ranks.
func (p *Pool) Ping(ctx context.Context) error { return p.current().Ping(ctx) }

// Status implements server.Ranks.
func (p *Pool) Status() (all []server.Rank) {
	p.mu.Lock()
	now, former := p.dispatcher, p.former
	p.mu.Unlock()
	ranks := now.Status()
	if len(ranks) == 0 && former != nil {
		ranks = former.Status() // all are lost
	}
	for _, r := range ranks {
		one := server.Rank{Number: r.Rank, Host: r.Host, Lost: r.Lost}
		for _, w := range r.Images {
			one.Images = append(one.Images, server.Working{Image: w.Of.(*server.Image), Since: w.Since, Part: w.Part})
		}
		all = append(all, one)
	}
	return all
}

// Hosts implements server.Ranks.
func (p *Pool) Hosts() (all []server.Host) {
	for _, h := range p.Launch.Fleet.Hosts() {
		all = append(all, server.Host{Name: h.Name, State: string(h.State), Since: h.Since.UTC(), Ranks: len(h.Ranks)})
	}
	return all
}

// Close ends the ranks. If Stop was called before, it waits until they have finished the images that
// they had begun, or until ctx ends.
func (p *Pool) Close(ctx context.Context) {
	p.Stop()
	defer context.AfterFunc(ctx, p.cancel)()
	<-p.ended
	p.cancel()
}
