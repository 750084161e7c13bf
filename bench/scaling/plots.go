package scaling

import (
	"fmt"
	"path"
	"slices"

	"gonum.org/v1/gonum/floats"

	"halorun/bench/plots"
	"halorun/internal/readable"
)

// plot is a plot of the results.
type plot struct {
	name, caption string
	*plots.Plot
}

const mostLabels = 11 // on the axis of speed-ups

func (s *Study) plots() []plot {
	names := plotNames()
	measured := s.Points[len(s.Points)-1].Ranks // all of a forecast would squeeze the measured points
	all := []plot{
		{names[0], s.speedupCaption(), s.speedupPlot("Speed-up", measured)},
		{names[1], s.efficiencyCaption(), s.efficiencyPlot(measured)},
		{names[2], "The table above, in the run closest to the median; the start includes the launcher and logins. Phases overlap, so their sum may exceed the wall time.", s.phasesPlot()},
		{names[3], "The table of lost time: seconds of the mean rank, in the run closest to the median. Diamonds show the wall times of all runs.", s.timePlot()},
	}
	if s.Model != nil {
		all = append(all, plot{names[4], s.speedupCaption(), s.speedupPlot("Forecast", mostForecast)})
	}
	for _, p := range all {
		p.Title += fmt.Sprintf(", %s scaling: %s, %s", s.Mode, path.Base(s.Input), s.opsText())
	}
	return all
}

// curve is a quantity as a function of the number of ranks, measured and forecast.
type curve struct {
	ranks, value, low, high []float64
	crowded                 []bool
	ahead, forecast         []float64 // ranks and values of the forecast
}

func (s *Study) curve(mostRanks int, of func(p Point, wall float64) float64, ahead func(f Forecast) float64) (c curve) {
	for _, p := range s.Points {
		c.ranks = append(c.ranks, float64(p.Ranks))
		c.value = append(c.value, of(p, p.Wall.Median))
		c.low, c.high = append(c.low, of(p, p.Wall.Max)), append(c.high, of(p, p.Wall.Min))
		c.crowded = append(c.crowded, p.Oversubscribed)
	}
	if s.Model != nil {
		for _, f := range s.Model.Points {
			if f.Ranks >= s.Base && f.Ranks <= mostRanks {
				c.ahead, c.forecast = append(c.ahead, float64(f.Ranks)), append(c.forecast, ahead(f))
			}
		}
	}
	return c
}

// lines returns the measured line, a legend entry for points with more ranks than cores, and the
// forecast.
func (c curve) lines() []plots.Line {
	lines := []plots.Line{{
		Name: "measured", Colour: plots.Blue, Width: 1.6, Marker: plots.Disc,
		X: c.ranks, Y: c.value, Low: c.low, High: c.high, Hollow: c.crowded,
	}}
	for _, crowded := range c.crowded {
		if crowded {
			lines = append(lines, plots.Line{Name: "more ranks than cores", Colour: plots.Blue, Marker: plots.Disc, Hollow: []bool{true}})
			break
		}
	}
	if c.forecast != nil {
		lines = append(lines, plots.Line{
			Name: "forecast", Colour: plots.Vermillion, Width: 1.4, Dashes: []float64{5, 3},
			X: c.ahead, Y: c.forecast,
		})
	}
	return lines
}

// gain returns speed-up and efficiency for another time than the point's median.
func (s *Study) gain(p Point, wall float64) (speedup, efficiency float64) {
	speedup, efficiency, _ = s.law()(s.Base, p.Ranks, s.Points[0].Wall.Median, wall)
	return speedup, efficiency
}

func (s *Study) speedupCaption() string {
	what := "Speed-up"
	if s.Mode == Weak {
		what = "Scaled speed-up: the image grows with the ranks"
	}
	return fmt.Sprintf("%s relative to %s, by number of ranks: medians, with bars from the slowest to the fastest of %s. Hollow points: more ranks than cores.%s",
		what, readable.Count(s.Base, "rank"), readable.Count(s.Repeat, "run"), s.forecastCaption())
}

func (s *Study) efficiencyCaption() string {
	what := "Efficiency: speed-up divided by the number of ranks, relative to"
	if s.Mode == Weak {
		what = "Weak efficiency: time for one rank's share alone divided by the time with all ranks, relative to"
	}
	return fmt.Sprintf("%s %s.%s", what, readable.Count(s.Base, "rank"), s.forecastCaption())
}

func (s *Study) forecastCaption() string {
	if s.Model == nil {
		return ""
	}
	return fmt.Sprintf(" Dashed: forecast with a core for each thread; its mean error for the measured ranks is %.0f%%.", 100*s.Model.Mean)
}

func (s *Study) forecastNotes() []string {
	if s.Model == nil {
		return nil
	}
	return []string{fmt.Sprintf("forecast: a core for each thread; mean error %.0f%% for the measured ranks", 100*s.Model.Mean)}
}

var idealStyle = plots.Style{Name: "ideal", Colour: plots.DarkGrey, Width: 1, Dashes: []float64{1.5, 2}}

func (s *Study) speedupPlot(title string, mostRanks int) *plots.Plot {
	c := s.curve(mostRanks, func(p Point, wall float64) float64 { v, _ := s.gain(p, wall); return v },
		func(f Forecast) float64 { return f.Speedup })
	ranks := slices.Concat(c.ranks, c.ahead)
	x := plots.CountAxis("number of ranks", ranks...)
	ideal := plots.Line{Style: idealStyle}
	for _, r := range []float64{x.Lo, x.Hi} {
		ideal.X, ideal.Y = append(ideal.X, r), append(ideal.Y, r/float64(s.Base))
	}
	label := "speed-up"
	if s.Mode == Weak {
		label = "scaled speed-up"
	}
	values := slices.Concat(c.value, c.low, c.high, c.forecast, ideal.Y)
	return &plots.Plot{
		Title: title, X: x, Y: plots.LogAxis(label, mostLabels, values...),
		Lines: append([]plots.Line{ideal}, c.lines()...), Notes: s.forecastNotes(),
	}
}

func (s *Study) efficiencyPlot(mostRanks int) *plots.Plot {
	c := s.curve(mostRanks, func(p Point, wall float64) float64 { _, v := s.gain(p, wall); return 100 * v },
		func(f Forecast) float64 { return 100 * f.Efficiency })
	ranks := slices.Concat(c.ranks, c.ahead)
	x := plots.CountAxis("number of ranks", ranks...)
	ideal := plots.Line{Style: idealStyle, X: []float64{x.Lo, x.Hi}, Y: []float64{100, 100}}
	most := 100.0
	for _, v := range slices.Concat(c.high, c.forecast) {
		most = max(most, v)
	}
	label := "efficiency (%)"
	if s.Mode == Weak {
		label = "weak efficiency (%)"
	}
	return &plots.Plot{
		Title: "Efficiency", X: x, Y: plots.LinearAxis(label, 0, 1.02*most),
		Lines: append([]plots.Line{ideal}, c.lines()...), Notes: s.forecastNotes(),
	}
}

// partStyles returns the styles of Point.parts.
func partStyles() []plots.Style {
	return []plots.Style{
		{Name: "work", Colour: plots.Blue},
		{Name: "before", Colour: plots.Grey},
		{Name: "head", Colour: plots.Vermillion, Hatch: plots.Crossed},
		{Name: "waiting", Colour: plots.Yellow},
		{Name: "uneven", Colour: plots.SkyBlue, Hatch: plots.Rising},
		{Name: "end", Colour: plots.Green, Hatch: plots.Upright},
	}
}

func (s *Study) timePlot() *plots.Plot {
	return s.stackedPlot("Where time is lost", "time of a rank (s)", partStyles(), Point.parts)
}

// phasesPlot shows the steps of a thread as the phases of an MPI program. Ranks that read and write the files
// themselves scatter and gather in that way.
func (s *Study) phasesPlot() *plots.Plot {
	styles := []plots.Style{
		{Name: "start", Colour: plots.Grey},
		{Name: "scatter and read", Colour: plots.SkyBlue, Hatch: plots.Rising},
		{Name: "halo", Colour: plots.Vermillion, Hatch: plots.Crossed},
		{Name: "compute", Colour: plots.Blue},
		{Name: "checkpoint", Colour: plots.Yellow},
		{Name: "gather and write", Colour: plots.Green, Hatch: plots.Upright},
	}
	return s.stackedPlot("Phases", "time of a thread (s)", styles, func(p Point) []float64 {
		t := p.Steps
		return []float64{p.Lost.Start, t.Scatter + t.Read, t.Halo, t.Compute, t.Checkpoint, t.Gather + t.Write}
	})
}

// stackedPlot has a bar of seconds for each number of ranks, and the wall times.
func (s *Study) stackedPlot(title, label string, styles []plots.Style, parts func(Point) []float64) *plots.Plot {
	f := &plots.Plot{Title: title, Parts: styles}
	wall := plots.Line{Name: "wall time", Colour: plots.Black, Marker: plots.Diamond}
	most := 0.0
	f.X = plots.Axis{Label: "number of ranks", Lo: 0.4, Hi: float64(len(s.Points)) + 0.6}
	for i, p := range s.Points {
		at := float64(i + 1)
		most = max(most, p.Wall.Max, floats.Sum(parts(p)))
		f.Bars = append(f.Bars, plots.Bar{At: at, Parts: parts(p)})
		f.X.Ticks = append(f.X.Ticks, plots.Tick{At: at, Label: p.label()})
		wall.X, wall.Y = append(wall.X, at), append(wall.Y, p.Wall.Median)
		wall.Low, wall.High = append(wall.Low, p.Wall.Min), append(wall.High, p.Wall.Max)
		if p.Oversubscribed && f.Notes == nil {
			f.Notes = []string{crowded + " " + crowdedText}
		}
	}
	f.Y = plots.LinearAxis(label, 0, 1.02*most)
	f.Lines = []plots.Line{wall}
	return f
}
