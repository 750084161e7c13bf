package job

import (
	"context"
	"maps"
	"slices"

	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/job/migrations"
	"halorun/launcher/jobs"
	"halorun/ranks/checkpoint/journal"
	"halorun/ranks/folder"
)

// This file continues the work that 'halorun run' has begun with its defaults of 0.6.0.

// takeFormerDefaults gives a resumed job the meaning that it had, and sets r.former.
func takeFormerDefaults(ctx context.Context, r *run) {
	if !r.Checkpoint.Resume || r.Checkpoint.Root == "" || (r.Many != nil && (r.Many.Index || r.Many.Update)) {
		return
	}
	output, _ := storage.AbsFolder(r.Output) // the job reports these errors
	input, _ := r.recordedInput()
	if r.Many != nil {
		input, _ = newInputList(r.Request, new(conversion)).absolute()
	}

	all, _ := r.place().List(ctx)
	for _, old := range all {
		migrations.Defaults(old, r.Checkpoint.Settings)
		sameFiles := old.Input == input && storage.Clean(old.Output) == storage.Clean(output)
		if !sameFiles || (r.Checkpoint.ID != "" && r.Checkpoint.ID != old.ID) {
			continue
		}
		if old.Former == nil && slices.Equal(normalised(old.OpenOps()), normalised(r.Ops)) {
			return
		}
		for _, ops := range [][]string{r.Ops, migrations.Ops(r.Ops)} {
			if old.Former != nil && slices.Equal(normalised(old.OpenOps()), normalised(ops)) && adopt(ctx, r.Request, old, ops) {
				return
			}
		}
	}
}

// adopt changes the request to that of an earlier job, unless their users have stated other settings. If
// no settings have its meaning, it only makes that job start again.
func adopt(ctx context.Context, r *Request, old *jobs.Job, ops []string) bool {
	if !maps.Equal(r.InFormerSpelling(migrations.Stated(old)), r.InFormerSpelling(r.Settings())) {
		return false
	}
	var image *folder.Entry
	if r.Many == nil {
		e, _ := (&listing.Catalog{Store: r.Store, Only: true}).Entry(ctx, r.Input)
		image = &e
	}
	as := r.Recipe
	formatted, _ := r.withFormat() // the job reports these errors
	as.Ops = ops
	ok := old.Revisions[migrations.Lost] == 0 && migrations.Apply(ctx, &as, old.Former, formatted.Format, image)
	if r.former = (migrations.Former{ID: old.ID, IsLost: !ok}); ok {
		r.Recipe = as
	}
	return true
}

// formerJournal returns the journal that 'halorun run --update' has kept for the same results, or nil.
func formerJournal(ctx context.Context, b *batch) *imageJournal {
	chain := b.recipe.Chain()
	for _, asked := range []map[string]string{migrations.Asked(false), migrations.Asked(true)} {
		for _, ops := range [][]string{chain.Strings(), chain.Open()} {
			facts := b.InFormerSpelling(b.facts)
			maps.Copy(facts, asked)
			j := &imageJournal{id: recipe.KeyOf(migrations.Spelling(ops, b.Table != ""), facts)}
			if b.readUpdateJournal(ctx, j) == nil && j.earlier.Len() > 0 {
				j.earlier.Defaults = migrations.DefaultsOf(asked)
				return j
			}
			j.close()
		}
	}
	return nil
}

// copyFormerJournal fills the empty journal of an update from the formerJournal.
func copyFormerJournal(ctx context.Context, b *batch) error {
	former, j := formerJournal(ctx, b), b.journal
	if former == nil {
		return nil
	}
	defer former.close()
	log, err := journal.Open(j.file, j.id)
	if err == nil {
		err = former.earlier.AppendTo(log, journal.NewReader(former.file, former.id), func() error { return j.appendStart(log) })
	}
	if err != nil {
		return outputError(b.Output, err)
	}
	j.compacted = true
	return journalFileError(j.read())
}
