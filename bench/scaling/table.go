package scaling

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"halorun/bench"
	"halorun/internal/readable"
	"halorun/job"
	"halorun/kernels"
)

const (
	crowded     = "*" // marks results with more ranks than cores
	crowdedText = "more ranks than cores"

	scaledSpeedup = "SCALED SPEED-UP" // heading of a column
)

// shortHeads are the headings that a terminal has no room for. The page has them in full.
var shortHeads = strings.NewReplacer("SCALED SPEED-UP", "SPEEDUP", "SPEED-UP", "SPEEDUP", "EFFICIENCY", "EFFIC", "IMBALANCE", "IMBAL", "MPIXEL/S", "MP/S")

// Print writes the tables for a terminal.
func (s *Study) Print(to io.Writer) error {
	bench.PrintText(to, "", "%s", s.title())
	bench.PrintText(to, "", "%s", s.where())
	fmt.Fprintln(to)
	for _, table := range s.tables() {
		var heads []string
		for _, head := range table.Head {
			heads = append(heads, shortHeads.Replace(head))
		}
		if err := bench.PrintTable(to, append([][]string{heads}, table.Rows...)); err != nil {
			return err
		}
		for _, n := range table.Notes {
			bench.PrintText(to, "  ", "%s", n)
		}
		fmt.Fprintln(to)
	}
	if s.Identical {
		bench.PrintText(to, "", "%s", s.sameText())
	}
	for _, d := range s.Differ {
		bench.PrintText(to, "  ", "outputs differ: %s", d)
	}
	for _, warning := range s.Warnings {
		bench.PrintText(to, "  ", "! %s", warning)
	}
	return nil
}

// Table is a table of the results.
type Table struct {
	Title string
	Head  []string
	Rows  [][]string
	Notes []string
}

func (s *Study) title() string {
	return fmt.Sprintf("%s scaling: %s; %s", s.Mode, s.imageText(), s.opsText())
}

// wordy matches the folder of a file in a parameter, and a value that kernels.Short has cut.
var wordy = regexp.MustCompile(`(=@?)/[^=, ]*/|=[^=]*…`)

// opsText returns the operations as users would type them. A job without operations is named by its OUTPUT.
func (s *Study) opsText() string {
	var ops []string
	for _, op := range s.Ops {
		ops = append(ops, wordy.ReplaceAllString(kernels.Short(op), "$1"))
	}
	return cmp.Or(strings.Join(ops, " "), "to "+s.output)
}

// imageText describes INPUT and OUTPUT.
func (s *Study) imageText() string {
	p := s.Points[len(s.Points)-1]
	if p.Input.Count > 0 {
		return fmt.Sprintf("%s, %s, %s megapixels", s.Input, readable.Count(p.Input.Count, "image"), readable.Number(p.Input.Pixels/1e6))
	}
	size := fmt.Sprintf("%d × %d", p.Input.Width, p.Input.Height)
	if s.Mode == Weak {
		first := s.Points[0].Input
		size = fmt.Sprintf("%d × %d for each rank", first.Width, first.Height/max(1, s.Base))
	}
	if p.Output.Width == 0 {
		p.Output.Format = "a table"
	}
	return fmt.Sprintf("%s, %s, %s to %s", s.Input, size, p.Input.Format, p.Output.Format)
}

func (s *Study) where() string {
	m := s.Machine
	text := fmt.Sprintf("%s on %s, %s, %s, %s kernels", s.Began.Format("2006-01-02"), m.CPU, readable.Count(m.Cores, "core"), readable.Bytes(float64(m.MemoryBytes)), m.KernelPath)
	if len(s.Hosts) > 0 {
		text += "; " + readable.Count(len(s.Hosts), "host")
	}
	return text + "; " + s.times()
}

func (s *Study) times() string {
	if s.Repeat == 1 {
		return "one run each after a warm-up"
	}
	return fmt.Sprintf("medians of %d interleaved runs after a warm-up", s.Repeat)
}

func (s *Study) sameText() string {
	if s.Mode == Weak {
		return "outputs of each image are identical for all numbers of ranks"
	}
	return "all outputs are identical: XXH3 " + s.Points[0].Checksums[0]
}

// tables returns the tables of the measurements and of the model.
func (s *Study) tables() []Table {
	all := []Table{s.gains(), s.ceilings(), s.split(), s.losses()}
	if s.Model != nil {
		all = append(all, s.Model.forecast(), s.Model.forecastParts(), s.Model.terms())
		if len(s.Model.Costs) > 0 {
			all = append(all, s.Model.costs())
		}
	}
	return all
}

func (p *Point) label() string {
	if p.Oversubscribed {
		return fmt.Sprintf("%d%s", p.Ranks, crowded)
	}
	return fmt.Sprint(p.Ranks)
}

func (s *Study) gains() Table {
	t := Table{Title: "Time and speed-up", Head: []string{"RANKS", "WALL", "MIN", "MAX", "SPEED-UP", "EFFICIENCY", "SERIAL", "MPIXEL/S", "IMBALANCE", "MOVED"}}
	if s.Mode == Weak {
		t.Title, t.Head[4] = "Time and scaled speed-up", scaledSpeedup
	}
	for _, p := range s.Points {
		t.Rows = append(t.Rows, []string{
			p.label(), bench.SecondsText(p.Wall.Median), bench.SecondsText(p.Wall.Min), bench.SecondsText(p.Wall.Max), fmt.Sprintf("%.2f", p.Speedup), percent(p.Efficiency),
			serialText(p.Serial), readable.Number(p.MPixelPerS), percent(p.Imbalance), readable.Bytes(float64(p.Bytes)),
		})
	}
	if s.Base > 1 {
		t.Notes = append(t.Notes, fmt.Sprintf("speed-up, efficiency and serial fraction are relative to %d ranks", s.Base))
	}
	if slices.ContainsFunc(s.Points, Point.hasOneWorker) {
		t.Notes = append(t.Notes, "one rank computed nearly all rows, and the others' wait counts as halo: "+
			"the head keeps rows that cost more to send than to compute")
	}
	return s.noteCrowded(t)
}

// hasOneWorker reports whether one of several ranks on several hosts has done nearly all computing.
func (p Point) hasOneWorker() bool {
	return p.Ranks > 1 && p.Imbalance+1 > 0.95*float64(p.Ranks) && p.typical.spread
}

func (s *Study) ceilings() Table {
	t := Table{Title: "Ceiling and repeated work", Head: []string{"RANKS", "CPU", "BUSIEST", "CEILING", "REPEATED", "LIMIT"}, Notes: []string{
		"ceiling: the speed-up that the busiest rank's CPU time allows; repeated work: CPU time beyond that of the first line",
	}}
	for _, p := range s.Points {
		t.Rows = append(t.Rows, []string{
			fmt.Sprint(p.Ranks), bench.SecondsText(p.CPU), bench.SecondsText(p.MostCPU), fmt.Sprintf("%.2f", p.Ceiling), percent(max(0, p.Work-1)),
			strings.TrimSuffix(p.typical.Limit+" on "+p.typical.LimitHost, " on "),
		})
	}
	if n := len(s.Points); n > 0 && s.Points[n-1].typical.Limit == job.LimitDecoding {
		t.Notes = append(t.Notes, job.DecodingRemedy(s.Input))
	}
	return t
}

func (s *Study) noteCrowded(t Table) Table {
	for _, p := range s.Points {
		if p.Oversubscribed {
			t.Notes = append(t.Notes, crowded+" "+crowdedText)
			break
		}
	}
	return t
}

func (s *Study) split() Table {
	t := Table{Title: "Where a thread's time goes", Head: []string{"RANKS"}, Notes: []string{"seconds of a thread in each step, averaged over ranks; steps overlap"}}
	for _, name := range stepNames() {
		t.Head = append(t.Head, strings.ToUpper(name))
	}
	t.Head = append(t.Head, "WALL")
	for _, p := range s.Points {
		row := []string{p.label()}
		for _, v := range p.Steps.Steps() {
			row = append(row, secondsNumber(*v))
		}
		t.Rows = append(t.Rows, append(row, secondsNumber(p.Wall.Median)))
	}
	return s.noteCrowded(t)
}

// secondsNumber formats seconds without their unit, in at most five columns below 1000 s.
func secondsNumber(v float64) string {
	digits := 3
	for limit := 9.9995; digits > 1 && v >= limit; limit *= 10 {
		digits--
	}
	return fmt.Sprintf("%.*f", digits, v)
}

func (m *Model) forecast() Table {
	t := Table{Title: "Forecast", Head: []string{"FORECAST", "WALL", "SPEED-UP", "EFFICIENCY", "HEAD CPU", "HEAD DISK"}}
	if m.weak {
		t.Head[2] = scaledSpeedup
	}
	for _, f := range m.Points {
		t.Rows = append(t.Rows, []string{fmt.Sprint(f.Ranks), bench.SecondsText(f.Wall), fmt.Sprintf("%.2f", f.Speedup), percent(f.Efficiency),
			bench.SecondsText(f.Parts.Head), bench.SecondsText(f.Parts.Disk)})
	}
	var errors []string
	for _, e := range m.Errors {
		errors = append(errors, fmt.Sprintf("%+.0f%% at %d", 100*e.Error, e.Ranks))
	}
	t.Notes = append(t.Notes, fmt.Sprintf("error of the model for the measured ranks: %s; mean %.0f%%", strings.Join(errors, ", "), 100*m.Mean))
	if !m.weak {
		t.Notes = append(t.Notes, fmt.Sprintf("fastest with %s", readable.Count(m.Fastest, "rank")))
	}
	for _, a := range m.Assuming {
		t.Notes = append(t.Notes, "assumption: "+a)
	}
	return t
}

// forecastParts splits the times of the forecast into the terms of the model.
func (m *Model) forecastParts() Table {
	t := Table{Title: "Parts of the forecast", Head: []string{"FORECAST", "LAUNCH", "BEGIN", "CONNECT", "SERIAL", "DIVIDED", "TRANSFER", "AGREEMENT"}}
	for _, f := range m.Points {
		row := []string{fmt.Sprint(f.Ranks)}
		for _, part := range []float64{f.Parts.Launch, f.Parts.Begin, f.Parts.Connect, f.Parts.Serial, f.Parts.Divided, f.Parts.Transfer, f.Parts.Agreement} {
			row = append(row, bench.SecondsText(part))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func (m *Model) terms() Table {
	t := Table{Title: "Terms of the model", Head: []string{"TERM", "SERIAL", "DIVIDED", "MPIXEL/S OF A THREAD"}}
	t.Rows = append(t.Rows, []string{"launch", bench.SecondsText(m.Launch), "-", "-"})
	for _, s := range m.Steps {
		rate := "-"
		if s.Rate > 0 {
			rate = fmt.Sprintf("%.4g", s.Rate)
		}
		t.Rows = append(t.Rows, []string{s.Name, bench.SecondsText(s.Serial), bench.SecondsText(s.Divided), rate})
	}
	of := ""
	if m.weak {
		of = ", for the image of one rank"
	}
	how := "measured medians"
	if m.Network.Error != nil {
		how = fmt.Sprintf("mean error %s", percent(*m.Network.Error))
	}
	moved := fmt.Sprintf("%s that grow with the image, %s of halo rows", readable.Bytes(m.Shared), readable.Bytes(m.Halo))
	if m.together < 2 {
		moved = readable.Bytes(m.Shared) + ", including halo rows"
	}
	t.Notes = append(t.Notes,
		"Amdahl's terms: the serial time does not depend on the number of ranks; the divided time is shared by all ranks"+of,
		fmt.Sprintf("begin: %s for each rank of a host; network (%s): %s and %s/s, %s", bench.SecondsText(m.Begin), m.Network.Kind,
			fmt.Sprintf("%.3g µs", 1e6*m.Network.Latency), readable.Bytes(m.Network.BytesPerSecond), how),
		fmt.Sprintf("reach: %s for each further host; repeated: %s for each further rank; the head's CPU: %s; its disk: %s",
			bench.SecondsText(m.Reach), bench.SecondsText(m.Repeated), bench.SecondsText(m.Head), bench.SecondsText(m.Disk)),
		"moved by the busiest rank: "+moved,
	)
	return t
}
