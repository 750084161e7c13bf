package job

import (
	"context"
	"encoding/json"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"halorun/comm"
	"halorun/hostfiles"
	"halorun/internal/platform"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/observe"
	"halorun/launcher/roster"
	"halorun/ranks"
	"halorun/ranks/meter"
)

// smallWork is the size up to which a job takes less time than starting and connecting ranks. If
// Request.InProcess allows it, this process does such a job itself.
const smallWork = 1 << 31

// codingWork estimates the work of decoding and encoding, in the unit of smallWork. Without it, a
// plain conversion of gigapixels would count as small, and have no checkpoints.
func (img *image) codingWork() (work int64) {
	const perByte = 6
	if img.job.Read.WarpError > 0 { // 10 megapixels take as long as starting GDAL on a rank
		work += 8 * perByte * img.PixelsRead()
	} else if img.job.Read.Reader != nil { // it may warp, or take any time
		work += 40 * perByte * img.PixelsRead()
	} else if img.Packed || img.Least > 0 {
		work += perByte * img.PixelsRead() * int64(img.Stages[0].In.Channels)
	}
	if out := img.Output; out.InChunks() || out.Encoder() != nil {
		work += perByte * img.Rows() * int64(out.Width*out.PixelBytes())
	}
	return work
}

// suitsOneThread reports whether more threads would cost a rank more than they save. A head that joins the
// tiles of other ranks needs a second thread after a few milliseconds, or those ranks wait while it computes.
func (img *image) suitsOneThread() bool {
	if img.Output.Encoder() != nil || img.job.Output.FD != 0 {
		return img.Work()+img.codingWork() < smallWork/32
	}
	return img.Work() < smallWork
}

// cancelTimeout is how long a cancelled job may take to end. Its threads may then still finish
// their tiles, but nobody uses them.
const cancelTimeout = 200 * time.Millisecond

// runInProcess does the job of img in this process, as one rank with one thread for each core.
func (r *run) runInProcess(ctx context.Context, img *image) error {
	began, job := time.Now(), img.job
	for _, f := range []*ranks.File{&job.Input, &job.Output} {
		if f.FD == 0 {
			continue
		}
		// Use a duplicate, because the rank closes its files.
		fd, err := unix.FcntlInt(img.files.files[f.FD-firstFD].Fd(), unix.F_DUPFD_CLOEXEC, 3)
		if err != nil {
			return os.NewSyscallError("dup", err)
		}
		f.FD = fd
	}
	host, _ := os.Hostname()
	result := &launcher.Result{Epochs: 1, Hosts: []launcher.HostResult{{Host: hostfiles.Host{Name: host}, Local: true}}}
	defer func() { r.report.launched(result) }()
	world, err := comm.Join(ctx, comm.Config{Size: 1})
	if err != nil {
		return err
	}
	rank := ranks.New(began, meter.Probe{})
	rank.Reuse(img.Image)
	show := func(result *ranks.Result) []byte {
		encoded, _ := json.Marshal(result)
		r.Board.Progress(observe.Rank{Host: host, Result: encoded, Part: result.Part})
		return encoded
	}
	stop := make(chan struct{})
	defer close(stop)
	go func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Millisecond):
				show(rank.Result())
			}
		}
	}()
	type end struct {
		err    error
		result *ranks.Result
	}
	ended := make(chan end, 1)
	go func() {
		defer rank.Close()
		err := rank.Run(ctx, world, nil, job)
		ended <- end{err, rank.Result()}
	}()
	var last end
	select {
	case last = <-ended:
	case <-ctx.Done():
		select {
		case last = <-ended:
		case <-time.After(cancelTimeout):
			return context.Cause(ctx)
		}
	}
	done := show(last.result)
	result.Ranks = []roster.RankResult{{Host: host, PID: os.Getpid(), Threads: job.Threads, MaxRSSBytes: platform.This.MaxRSS(), Result: done}}
	return member.Cause(last.err)
}
