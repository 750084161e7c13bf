package scaling

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"halorun/bench"
	"halorun/internal/files"
	"halorun/internal/raster"
	"halorun/job"
	"halorun/launcher"
)

// mostSide limits the sides of images, so that products of sizes do not overflow.
const mostSide = 1 << 30

// same is an operation that changes no pixel.
const same = "brightness-contrast:alpha=1,beta=0"

// input is the image of a point.
type input struct {
	name string
	own  bool // created here, so the user's options for reading INPUT do not apply
}

// images creates the image for each place, by index. It checks whether jobs would accept all
// images before it spends time and space on them.
func (p *Plan) images(ctx context.Context, w *workFolder) (all []input, err error) {
	if p.Synthetic == nil {
		if all, err = p.given(ctx, w); err != nil || !p.Weak {
			return all, err
		}
		return all, p.stack(ctx, w, all)
	}
	sizes, ext := make(map[string]bench.Size), "ppm"
	if p.Tiled {
		ext = "tif"
	}
	for i, place := range p.Places {
		size, name := *p.Synthetic, "input."+ext
		if p.Weak {
			if place.Ranks > mostSide/size.Height {
				return nil, tooLarge(place.Ranks, "an image %d times as high as %s", place.Ranks, p.Input)
			}
			size.Height *= place.Ranks
			name = fmt.Sprintf("input-%d.%s", place.Ranks, ext)
		}
		in := input{w.file(name), true}
		if err := size.Outline(in.name); err != nil {
			return nil, err
		}
		if err := p.check(ctx, w, i, in); err != nil {
			return nil, err
		}
		all, sizes[in.name] = append(all, in), size
	}
	for i, in := range all {
		if i > 0 && in == all[0] {
			break // all places share one image
		}
		p.say("painting an image of %d × %d", sizes[in.name].Width, sizes[in.name].Height)
		paint := sizes[in.name].Paint
		if p.Tiled {
			paint = sizes[in.name].PaintTiled
		}
		if err := paint(ctx, in.name); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// check checks the job for place i without running it. Errors of the first place do not name a
// number of ranks, since they apply to all.
func (p *Plan) check(ctx context.Context, w *workFolder, i int, in input) error {
	ranks := p.Places[i].Ranks
	err := w.diverted(ctx, p.Jobs.options(ranks, in), func(o job.Request, _ outputs) error {
		_, err := job.MakePlan(ctx, o)
		return err
	})
	if err == nil {
		return nil
	}
	if i == 0 {
		ranks = 0
	}
	return &JobError{ranks, err}
}

// given checks the jobs for the user's INPUT.
func (p *Plan) given(ctx context.Context, w *workFolder) (all []input, err error) {
	for i := range p.Places {
		in := input{p.Input, false}
		if err := p.check(ctx, w, i, in); err != nil {
			return nil, err
		}
		all = append(all, in)
	}
	return all, nil
}

// stack creates an image for each place with one copy of INPUT for each rank, one below the other.
// Halorun itself converts INPUT to a PNM and the result back.
func (p *Plan) stack(ctx context.Context, w *workFolder, all []input) error {
	ext := strings.ToLower(strings.TrimPrefix(filepath.Ext(p.Input), "."))
	switch format, err := raster.FormatOf(p.Input); {
	case err != nil, format == "ppm", format == "pgm", format == "raw", format == "rgb", format == "gray":
		ext = "pnm"
	}
	one := w.file("one.pnm")
	convert := func(in, out string, read raster.Options) error {
		_, err := p.Jobs.Run(ctx, job.Request{
			Input: in, Output: out, Ops: []string{same}, Read: read,
			Launch: launcher.Setup{Size: 1}, InProcess: true, Suspend: p.Jobs.Options.Suspend,
			Store: p.Jobs.Options.Store,
		})
		return err
	}
	read := p.Jobs.Options.Read
	if read.Scale == nil {
		read.Depth = cmp.Or(read.Depth, raster.Depth8) // the copies are stacked as bytes
	}
	if err := convert(p.Input, one, read); err != nil {
		return err
	}
	for i, place := range p.Places {
		p.say("stacking %s, %d times", p.Input, place.Ranks)
		tall := w.file(fmt.Sprintf("input-%d.pnm", place.Ranks))
		if err := copies(ctx, tall, one, place.Ranks); err != nil {
			return err
		}
		in := input{tall, true}
		if ext != "pnm" {
			in.name = w.file(fmt.Sprintf("input-%d.%s", place.Ranks, ext))
			if err := convert(tall, in.name, raster.Options{}); err != nil {
				return err
			}
			if err := os.Remove(tall); err != nil {
				return err
			}
		}
		if err := p.check(ctx, w, i, in); err != nil {
			return err
		}
		all[i] = in
	}
	return os.Remove(one)
}

// copies writes a PNM with n copies of a PNM that Halorun has written.
func copies(ctx context.Context, to, from string, n int) error {
	f, err := os.Open(from)
	if err != nil {
		return err
	}
	defer f.Close()
	var kind string
	var width, height, most int
	head := bufio.NewReader(f)
	if _, err := fmt.Fscanf(head, "%s\n%d %d\n%d\n", &kind, &width, &height, &most); err != nil {
		return fmt.Errorf("%s: %w", from, err)
	}
	if n > mostSide/height {
		return tooLarge(n, "an image of %d times %d rows", n, height)
	}
	channels := 1
	if kind == "P6" {
		channels = 3
	}
	size := int64(width) * int64(height) * int64(channels)
	st, err := f.Stat()
	if err != nil {
		return err
	}
	t, err := os.Create(to)
	if err != nil {
		return err
	}
	defer t.Close()
	header := fmt.Sprintf("%s\n%d %d\n%d\n", kind, width, height*n, most)
	if err := files.Reserve(t, int64(len(header))+size*int64(n)); err != nil {
		return fmt.Errorf("%s: %w", to, err)
	}
	if _, err := t.WriteString(header); err != nil {
		return err
	}
	for range n {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if _, err := io.Copy(t, io.NewSectionReader(f, st.Size()-size, size)); err != nil {
			return err
		}
	}
	return t.Close()
}
