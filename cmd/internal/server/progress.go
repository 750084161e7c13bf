package server

import (
	"math"
	"slices"
	"time"
)

// progressEvery is the shortest time between two events with progress.
const progressEvery = 500 * time.Millisecond

// progressView says how much of an image is done.
type progressView struct {
	Number int     `json:"number"`
	Part   float64 `json:"part"` // from 0 to 1
}

// progress finds out what a client does not know yet about the images of a job that are at work.
type progress struct {
	job       string
	now, told map[int]float64 // parts by number
}

func newProgress(job string) *progress {
	return &progress{job: job, told: make(map[int]float64)}
}

// look stores what the ranks do now.
func (p *progress) look(ranks []Rank) {
	p.now = make(map[int]float64)
	for _, r := range ranks {
		for _, w := range r.Images {
			if w.Job == p.job {
				p.now[w.Number] = math.Round(1000*w.Part) / 1000
			}
		}
	}
}

// news returns what has changed since the last call, without images that have ended.
func (p *progress) news(ended []imageView) (all []progressView) {
	for _, one := range ended {
		delete(p.now, one.Number)
		delete(p.told, one.Number)
	}
	for number, part := range p.now {
		if part != p.told[number] {
			p.told[number] = part
			all = append(all, progressView{number, part})
		}
	}
	p.now = nil
	slices.SortFunc(all, func(a, b progressView) int { return a.Number - b.Number })
	return all
}
