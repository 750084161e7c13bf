package folder

import "math"

// sizeTotals adds up the sizes of the images of Dispatcher.Add, to estimate the work that is left.
type sizeTotals struct {
	open          int64 // bytes of those that have not ended
	bytes, pixels int64 // of those that are done
}

func (v *sizeTotals) end(e *Entry, r *Record) {
	v.open -= e.Size
	if r.State == Done {
		v.bytes, v.pixels = v.bytes+e.Size, v.pixels+r.Pixels()
	}
}

// Pixels returns those of all planes of the input, or of a polygon's output.
func (r *Record) Pixels() int64 {
	width, height := r.Width, r.Height
	if r.Polygon.Number > 0 {
		width, height = r.OutWidth, r.OutHeight
	}
	return int64(width) * int64(height) * int64(max(1, r.Planes))
}

// Pixels returns how many pixels of the images of Add are done, and how many wait. Files whose
// headers are unread count with the pixels per byte of the others.
func (d *Dispatcher) Pixels() (done, waiting float64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	v := d.sizeTotals
	done = float64(v.pixels)
	begun := func(t *ticket, pixels int64, part float64) {
		if pixels > 0 && !t.finished {
			v = sizeTotals{v.open - t.Size, v.bytes + t.Size, v.pixels + pixels}
			done, waiting = done+part*float64(pixels), waiting+(1-part)*float64(pixels)
		}
	}
	for _, s := range d.services {
		for _, t := range s.has {
			begun(t, t.pixels, t.part)
		}
	}
	for _, t := range d.large {
		begun(t, t.job.Record.Pixels(), 0)
	}
	if g := d.largeRun; g != nil {
		begun(g.ticket, g.ticket.job.Record.Pixels(), g.part)
	}
	return math.Round(done), waiting + float64(v.open)*float64(v.pixels+1)/float64(v.bytes+1)
}
