package plan_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/rowset"
	"halorun/kernels"
	"halorun/ranks/plan"
)

// TestGolden runs the files in testdata. Each case has comments, a line of settings, "----" and the plan as text. A
// case that begins with "then" plans the job before it again, from its runs. HALORUN_UPDATE=1 rewrites the plans.
func TestGolden(t *testing.T) {
	files, _ := filepath.Glob("testdata/*.txt")
	if len(files) == 0 {
		t.Fatal("no golden plans")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			var cases []string
			var settings string
			var p plan.Plan
			for c := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
				question, want, _ := strings.Cut(c, "\n----")
				line := question[strings.LastIndex(question, "\n")+1:]
				line, again := strings.CutPrefix(line, "then ")
				if !again {
					settings, p = line, plan.Plan{}
				}
				j := parseJob(t, settings+" "+line)
				for _, s := range p.Stages {
					j.Former = append(j.Former, s.Runs)
				}
				p = plan.Decide(j)
				checkLaws(t, j, p)
				got := show(p)
				if got != want && os.Getenv("HALORUN_UPDATE") == "" {
					t.Errorf("%s\ngot:%s\nwant:%s", question, got, want)
				}
				cases = append(cases, question+"\n----"+got)
			}
			if os.Getenv("HALORUN_UPDATE") != "" {
				if err := os.WriteFile(file, []byte(strings.Join(cases, "\n\n")+"\n"), 0o666); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}

// parseJob reads settings such as "size=1000x400 op=blur ranks=2". The image is RGB.
func parseJob(t *testing.T, settings string) plan.Job {
	t.Helper()
	j, shape, ops := plan.Job{Ranks: 1, Threads: 1}, kernels.Shape{Channels: 3}, []string{}
	idle, most, blind, held := 0, math.MaxInt, []int{}, [][4]int{}
	var skipped []int
	numbers := map[string]*int{
		"ranks": &j.Ranks, "lanes": &j.Threads, "leaving": &j.Leaving, "idle-head": &idle, "tile-rows": &j.TileRows, "shrink": &j.Shrink,
		"most-rows": &most, "for-table": &j.ForTable, "input-chunks": &j.Input.Chunks.Height,
		"segment": &j.Output.Segment, "output-chunks": &j.Output.ChunkHeight, "first": &j.First, "ahead-bytes": &j.Input.AheadBytes,
	}
	switches := map[string]*bool{
		"spread": &j.Spread, "input-stream": &j.Input.Sequential, "fetched": &j.Input.Fetched, "output-stream": &j.Output.Sequential,
		"again": &j.Input.Again, "costly": &j.Costly,
	}
	for _, field := range strings.Fields(settings) {
		name, value, _ := strings.Cut(field, "=")
		var n [4]int
		var err error
		switch {
		case switches[name] != nil:
			*switches[name] = true
		case numbers[name] != nil:
			*numbers[name], err = strconv.Atoi(value)
		case name == "size":
			_, err = fmt.Sscanf(value, "%dx%d", &shape.Width, &shape.Height)
		case name == "op" && !slices.Contains(ops, value):
			ops = append(ops, value)
		case name == "weights":
			err = json.Unmarshal([]byte("["+value+"]"), &j.Weights)
		case name == "called":
			_, err = fmt.Sscanf(value, "%d-%d", &n[0], &n[1])
			j.Called = []rowset.Set{{{Lo: n[0], Hi: n[1]}}}
		case name == "writers":
			err = json.Unmarshal([]byte("["+value+"]"), &j.Output.Writers)
		case name == "link":
			j.Link, err = strconv.ParseFloat(value, 64)
		case name == "turns":
			err = json.Unmarshal([]byte("["+value+"]"), &j.Input.Turns)
		case name == "skipped":
			err = json.Unmarshal([]byte("["+value+"]"), &skipped)
		case name == "lack-input":
			err = json.Unmarshal([]byte("["+value+"]"), &blind)
		case name == "done":
			_, err = fmt.Sscanf(value, "%d-%d", &n[0], &n[1])
			j.Output.Done = j.Output.Done.With(kernels.Rows{Lo: n[0], Hi: n[1]})
		case name == "held":
			_, err = fmt.Sscanf(value, "stage%d,member%d,%d-%d", &n[0], &n[1], &n[2], &n[3])
			held = append(held, n)
		case name != "op":
			err = errors.New("unknown setting")
		}
		if err != nil {
			t.Fatalf("%s: %v", field, err)
		}
	}
	complete(t, &j, shape, ops, j.Ranks+j.Leaving+idle, most)
	for _, m := range blind {
		j.Input.Readers[m] = false
	}
	if skipped != nil {
		g := j.Stages[0].Grid()
		g.Skipped = make([]bool, g.BlocksIn(kernels.Rows{Hi: g.Out.Height}).Hi)
		for _, block := range skipped {
			g.Skipped[block] = true
		}
	}
	for _, h := range held {
		hold(&j, h[0], h[1], kernels.Rows{Lo: h[2], Hi: h[3]})
	}
	return j
}

// complete gives a job its stages, and members that can all read INPUT and hold nothing.
func complete(t *testing.T, j *plan.Job, shape kernels.Shape, ops []string, members, mostRows int) {
	t.Helper()
	j.Stages = stagesOf(t, shape, ops...)
	if last := j.Stages[len(j.Stages)-1]; last.Global() != nil {
		j.Stages = append(j.Stages, kernels.Stage{In: last.Out, Out: last.Out})
	}
	j.MostRows, j.Input.Readers = slices.Repeat([]int{mostRows}, len(j.Stages)), slices.Repeat([]bool{true}, members)
	j.Output.Held = make([][]kernels.Rows, members)
	for range len(j.Stages) - 1 {
		j.Held = append(j.Held, make([][]kernels.Rows, members))
	}
}

// stagesOf also knows "measure" and "survey", which are not operations of a chain.
func stagesOf(t *testing.T, shape kernels.Shape, ops ...string) []kernels.Stage {
	t.Helper()
	switch ops[0] {
	case "measure":
		return []kernels.Stage{kernels.MeasuringStage(shape, kernels.Pixel{})}
	case "survey":
		return kernels.SurveyStages(shape, kernels.Pixel{})
	}

	chain, err := kernels.Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	stages, err := chain.StagesOf(shape, kernels.Pixel{})
	if err != nil {
		t.Fatal(err)
	}
	return stages
}

func hold(j *plan.Job, stage, member int, rows kernels.Rows) {
	of := j.Output.Held
	if stage < len(j.Held) {
		of = j.Held[stage]
	}
	of[member] = append(of[member], rows)
}

func show(p plan.Plan) string {
	var b strings.Builder
	rows := func(runs []kernels.Rows) (text string) {
		for _, r := range runs {
			text += fmt.Sprintf(" %d-%d", r.Lo, r.Hi)
		}
		return text
	}
	if p.Complete {
		b.WriteString("\nOUTPUT is complete")
	}
	if p.Fetchers != nil {
		fmt.Fprintf(&b, "\nmembers %v fetch INPUT from the head", p.Fetchers)
	}
	for i, s := range p.Stages {
		if !p.Needs(i) {
			continue
		}
		fmt.Fprintf(&b, "\nstage %d: tiles of %d rows", i, s.TileRows)
		if s.Ahead > 0 {
			fmt.Fprintf(&b, ", up to %d rows early", s.Ahead)
		}
		if s.Balanced {
			b.WriteString(", idle lanes take over")
		}
		for m := range p.Readers {
			for thread, runs := range s.ThreadsOf(m, p.Threads) {
				if len(runs) > 0 {
					fmt.Fprintf(&b, "\n  member %d lane %d:%s", m, thread, rows(runs))
				}
			}
			if held := s.HeldBy(m); len(held) > 0 {
				fmt.Fprintf(&b, "\n  member %d holds:%s", m, rows(held))
			}
		}
		for _, m := range s.Moves {
			fmt.Fprintf(&b, "\n  member %d gives%s to member %d", m.From, rows([]kernels.Rows{m.Rows}), m.To)
		}
	}
	return b.String()
}
