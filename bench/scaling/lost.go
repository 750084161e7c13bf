package scaling

// Lost is the time of a job in which a rank did not work on tiles or images, in seconds and as a
// mean over the ranks.
type Lost struct {
	Start   float64 `json:"start"`
	Head    float64 `json:"head"`
	Waiting float64 `json:"waiting"`
	Uneven  float64 `json:"uneven"`
	End     float64 `json:"end"`
}

func lostIn(run Run) (lost Lost) {
	last := 0.0
	for _, s := range run.timeline {
		last = max(last, s.To)
	}

	ranks := float64(len(run.timeline))
	for _, s := range run.timeline {
		lost.Start += s.From / ranks
		lost.Head += s.Head / ranks
		lost.Waiting += s.Waiting / ranks
		lost.Uneven += (last - s.To) / ranks
	}
	lost.End = run.Wall - last
	return lost
}

// parts returns the seconds of work, and then those of each field of Lost.
func (p Point) parts() []float64 {
	lost := p.Lost
	work := p.typical.Wall - lost.Start - lost.Head - lost.Waiting - lost.Uneven - lost.End
	return []float64{max(0, work), lost.Start, lost.Head, lost.Waiting, lost.Uneven, lost.End}
}

func (s *Study) losses() Table {
	t := Table{Title: "Where time is lost", Head: []string{"RANKS", "WORK", "BEFORE", "HEAD", "WAITING", "UNEVEN", "END", "SUM"}, Notes: []string{
		"seconds of the mean rank, in the run closest to the median. It loses time before its work (logins, loading code), waiting for " +
			"the head, waiting for other ranks or storage, through uneven shares, and at the end (last levels, writing, commit)",
	}}
	for _, p := range s.Points {
		row := []string{p.label()}
		for _, seconds := range append(p.parts(), p.typical.Wall) {
			row = append(row, secondsNumber(seconds))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
