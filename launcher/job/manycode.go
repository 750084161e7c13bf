package job

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/recipe"
	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/launcher/job/stack"
	"halorun/ranks/folder"
)

// useTrials describes the stack again with the results of python and exec, which prepare could only assume.
func (s *stacking) useTrials(ctx context.Context, in storage.File) error {
	if len(s.trials) == 0 || slices.Contains(s.trials, nil) {
		return nil
	}
	if err := checkTrials(s.trials); err != nil {
		s.over = true
		return &raster.InputError{Name: s.Input, Err: err}
	}
	j := s.first
	j.Ops = recipe.WithResults(j.Ops, s.trials[0].Results)
	p, err := j.Inspect(ctx, in)
	if err == nil {
		s.stack, err = stack.New(in, s.allPages(), s.Read, s.chain, p)
	}
	if err == nil {
		s.stack.Name = s.Output
	}
	return err
}

// checkTrials returns an error if the user's code has made results of different kinds from pages of the same kind.
func checkTrials(pages []*folder.Trial) error {
	first := make(map[recipe.Kind]int)
	for page, t := range pages {
		other, ok := first[t.Input]
		if !ok {
			first[t.Input] = page
		} else if !slices.Equal(t.Results, pages[other].Results) {
			return fmt.Errorf("your code returns %s for page %d, but %s for page %d; return the same for all pages of a stack, or write each to a folder with option page=all",
				describeResults(pages[other]), other+1, describeResults(t), page+1)
		}
	}
	return nil
}

func describeResults(t *folder.Trial) string {
	var all []string
	for _, k := range t.Results {
		all = append(all, fmt.Sprintf("%s of %v", readable.Count(k.Bands, "band"), k.Type))
	}
	return strings.Join(all, " and then ")
}

// begun returns observe.Pictures.Begun. The user's code may take so long that whole pictures show no progress.
func (f *manyRun) begun() (pictures float64) {
	if f.code == nil {
		return 0
	}
	parts := make(map[*folder.Entry]float64) // all ranks name a large picture
	for _, rank := range f.dispatcher.Status() {
		for _, w := range rank.Pictures {
			parts[w.Entry] = w.Part
		}
	}
	f.stacks.mu.Lock()
	defer f.stacks.mu.Unlock()
	for e, part := range parts {
		if s := f.stacks.byInput[e.In]; s != nil {
			part /= float64(s.count())
		}
		pictures += part
	}
	return pictures + f.stacks.ended
}

// logTraceback logs the first traceback of a job. Later ones are mostly the same. The caller holds the lock.
func (t *tally) logTraceback(text string) {
	if text == "" || t.traced {
		return
	}
	t.traced = true
	for line := range strings.Lines(text) {
		t.log.Error("| " + secret.Hide(line)) // the log would drop an indent at the start of a line
	}
}

// logPlanesTraceback logs the traceback for a stack in a folder if the job has ended before it was joined.
func (t *tally) logPlanesTraceback() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.planes.mu.Lock()
	defer t.planes.mu.Unlock()
	for _, s := range t.planes.all {
		if s.code != nil {
			t.logTraceback(s.code.Traceback)
		}
	}
}
