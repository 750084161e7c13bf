package job

import (
	"context"
	"fmt"

	"halorun/internal/raster"
	"halorun/launcher"
	"halorun/launcher/job/stack"
	"halorun/ranks/folder"
)

// stackJob is a job with Many.Stack: a folderJob that writes each page to a work folder, where the launcher joins them.
type stackJob struct {
	*folderJob
	joiner *joiner
}

// makeStack does a stackJob.
func (r *run) makeStack(ctx context.Context) (err error) {
	s, err := r.newStackJob()
	if err != nil {
		return err
	}
	file := s.joiner.oneFile
	if err := file.lock(ctx); err != nil {
		return err
	}
	defer file.unlock()
	if err := s.joiner.prepare(ctx); err != nil {
		return err
	}
	if err := s.checkTable(ctx); err != nil {
		return err
	}
	if err := s.openStackRecord(ctx); err != nil {
		file.over = err == errFinished
		return err
	}
	defer func() { s.end(ctx, file.worthResuming(err)) }()
	if ctx, err = s.begin(ctx, s, file.dir.Path); err != nil {
		return err
	}
	s.tally.notices.only = s.Input
	if s.joiner.links != nil {
		s.tally.told = make(map[string]bool)
	}
	if err := s.list(ctx, s); err != nil {
		return err
	}
	err = s.compute(ctx, func(*launcher.Config) {})
	if err := s.summarize(ctx, err); err != nil {
		return err
	}
	if err := s.write(ctx); err != nil {
		return err
	}
	s.killAt("renamed")
	s.receipt.afterCommit(ctx)
	return nil
}

// planStack returns what makeStack would do.
func (r *run) planStack(ctx context.Context) (*ManyPlan, error) {
	s, err := r.newStackJob()
	if err != nil {
		return nil, err
	}
	if err := s.joiner.prepare(ctx); err != nil {
		return nil, err
	}
	return s.joiner.plan(ctx, s.batch, s)
}

func (r *run) newStackJob() (*stackJob, error) {
	f, err := r.newFolderJob()
	if err != nil {
		return nil, err
	}
	f.recipe.Read = stack.Reading(f.recipe.Read)
	r.report.Ops = f.recipe.Shown() // for the depth that stacks keep
	if f.names, err = folder.ParsePattern("{page}."+raster.Named(f.recipe.Format).Extension(), f.recipe.Format); err != nil {
		return nil, err
	}
	file := r.newOneFile(r.Fsync)
	if err := file.place.chooseWork(file, f.output); err != nil {
		return nil, err
	}
	f.into, f.replaces = file.dir.Path, true
	return &stackJob{f, &joiner{oneFile: file, batch: f.batch, recipe: &f.recipe}}, nil
}

func (s *stackJob) openStackRecord(ctx context.Context) error {
	j, err := s.identify(s.Settings(), s.joiner.key)
	if err != nil {
		return err
	}
	return s.openRecord(ctx, j, s.recipe.Ops, func(k *jobRecord) error {
		if set := s.joiner.links; set != nil {
			if err := s.recordLinks(ctx, k, set); err != nil {
				return err
			}
		}
		return s.openReceipt(ctx, func() *receipt { return s.newManyReceipt(j) })
	})
}

// each implements selector.
func (s *stackJob) each(ctx context.Context, l *listing, found folder.Find, unreadable onUnreadable) error {
	return s.folderJob.each(ctx, l, func(path, name string) error {
		l.startsEarly = false // the list ends with this file
		return found(path, name)
	}, unreadable)
}

// collect implements collector.
func (s *stackJob) collect(r *folder.Record) (output string) {
	s.folderJob.collect(r)
	s.joiner.collect(r)
	return s.joiner.name()
}

// write writes OUTPUT and the table after all pages have ended, and returns the job's error.
func (s *stackJob) write(ctx context.Context) error {
	joined := false
	err := s.writeTable(ctx, func() error {
		err := s.join(ctx)
		joined = err == nil
		return err
	})
	if joined && err != nil { // a later attempt can write the table
		s.joiner.over = false
	}
	return err
}

func (s *stackJob) join(ctx context.Context) error {
	failed := len(s.tally.failures)
	if failed == 0 {
		return s.joiner.complete(ctx)
	}
	err := fmt.Errorf("%d of %d pages failed; %s was not written", failed, s.tally.count(), s.Output)
	if s.joiner.over {
		return &raster.InputError{Name: s.Input, Err: err}
	}
	return err
}
