package scaling

import "slices"

// usualServing is the most bytes that a core of the head is assumed to read, encrypt and send in a second.
const usualServing = 500e6

// fitHosts sets the terms of the head. If jobs ran on several hosts, their steps are full of waits, so it
// also fits the work again, to CPU seconds and to the time in which user code needs no processor.
func (m *Model) fitHosts(s *Study) {
	base, last := &s.Points[0], &s.Points[len(s.Points)-1]
	size := func(p *Point) float64 { return p.Input.pixels() / m.unit }
	m.Disk = last.typical.disk / size(last)
	if m.spread = last.Hosts > 1 && base.CPU > 0; !m.spread {
		return
	}
	// Seconds of a rank for each CPU second: more than 1 under a quota, less with several threads.
	stretch := (base.typical.busy - base.typical.idleCode) / base.typical.CPU / float64(m.threads) / m.crowd(base.Place)
	m.Head = stretch * last.typical.serving / size(last) / elsewhere(last.Place)
	// CPU seconds vary too much to tell the repeated work, and many ranks would multiply the error.
	again := max(0, ratio(last.typical.decoded/size(last), base.typical.decoded/size(base))-1)
	m.Repeated = again * stretch * base.CPU * size(last) / size(base) / float64(max(1, last.Ranks-base.Ranks))
	var divided, sum float64
	for _, p := range s.Points {
		w := size(&p)
		work := stretch*p.CPU + p.typical.idleCode/float64(m.threads)/m.crowd(p.Place)
		divided += (work - m.moving(p.Place, w) - m.Repeated*float64(p.Ranks-1)) / w / float64(len(s.Points))
	}
	of := func(t Term) float64 { return *base.Steps.Steps()[slices.Index(stepNames(), t.Name)] }
	for _, t := range m.Steps {
		sum += of(t)
	}
	for i, t := range m.Steps {
		part := divided * ratio(of(t), sum)
		m.Steps[i] = Term{Name: t.Name, Divided: part, Rate: ratio(m.unit/1e6, part*float64(m.threads))}
	}
}

// elsewhere returns the part of the work that other hosts than the head do.
func elsewhere(p Place) float64 { return 1 - 1/float64(max(1, p.Hosts)) }

// moving returns the head's time for serving an image of size w to the other hosts.
func (m *Model) moving(p Place, w float64) float64 { return w * m.Head * elsewhere(p) }
