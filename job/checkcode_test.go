package job

import (
	"context"
	"encoding/json"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/job/member"
	"halorun/launcher"
)

func TestRanksReportTheirEnvironments(t *testing.T) {
	told := new(toldLines)
	c := launcher.Config{Services: launcher.Services{Answer: func(_ context.Context, question []byte) []byte { return question }}}
	newCodeWatch(&Request{Log: told.logger()}, newEnvironments()).checkCode(&c, nil)
	if c.SpareCheck != nil {
		t.Error("spare hosts try code that the job does not have")
	}

	for _, news := range []string{`{"member":1,"host":"h1","python":"3.11"}`, `{"member":2,"host":"h2","python":"3.12"}`} {
		c.Answer(t.Context(), []byte("imported "+news))
	}
	if told.count() != 1 || told.count("WARN", "h1", "3.11", "h2", "3.12") != 1 {
		t.Errorf("the warnings are %q", &told.text)
	}
	for _, note := range []string{`{"Notice":"slow file"}`, `{"Notice":"slow file"}`, `{}`} {
		c.Answer(t.Context(), []byte("note "+note))
	}
	if told.count() != 2 || told.count("WARN", "slow file") != 1 {
		t.Errorf("after the notes of readers, the warnings are %q", &told.text)
	}
	if got := c.Answer(t.Context(), []byte("about a store")); string(got) != "about a store" {
		t.Errorf("another question gets %q", got)
	}
}

// A spare host gets no ranks if the code cannot run there.
func TestJudgeSpare(t *testing.T) {
	ended, end := context.WithCancel(t.Context()) // so no news of ranks is awaited
	end()
	lacksTorch := member.SpareReport{Environment: worker.Environment{Python: "3.11", Unfound: []string{"torch"}}}
	hasTorch := func(change func(*interpreter)) *interpreter {
		p := onHost("h1", "3.11", "torch.nn", "2.0")
		change(p)
		return p
	}

	for name, c := range map[string]struct {
		report   member.SpareReport
		rank     *interpreter
		refusal  string
		warnings int
	}{
		"an error":               {report: member.SpareReport{Error: "no GPU"}, rank: onHost("h1", "3.11"), refusal: "no GPU"},
		"no Python":              {rank: onHost("h1", "3.11")},
		"another Python":         {report: lacksTorch, rank: onHost("h1", "3.12"), warnings: 1},
		"a module is missing":    {report: lacksTorch, rank: hasTorch(func(*interpreter) {}), refusal: "torch"},
		"an unused one":          {report: lacksTorch, rank: onHost("h1", "3.11", "numpy", "2.0")},
		"one that ranks lack":    {report: lacksTorch, rank: onHost("h1", "3.11", "torch", worker.Missing)},
		"one on the code's path": {report: lacksTorch, rank: hasTorch(func(p *interpreter) { p.Unfound = []string{"torch"} })},
		"one of another spare":   {report: lacksTorch, rank: hasTorch(func(p *interpreter) { p.spare = true })},
		"one of an earlier rank": {report: lacksTorch, rank: hasTorch(func(p *interpreter) { p.earlier, p.Python = true, "3.9" })},
	} {
		told := new(toldLines)
		watch := newCodeWatch(&Request{Log: told.logger()}, newEnvironments())
		watch.environments.add(c.rank)
		output, _ := json.Marshal(c.report)

		err := watch.judgeSpare(ended, "h9", output)
		if (err != nil) != (c.refusal != "") || (err != nil && !testfacts.States(err, "h9", c.refusal)) || told.count() != c.warnings {
			t.Errorf("%s: %v, %d warnings", name, err, told.count())
		}
	}
}
