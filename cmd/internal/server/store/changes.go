package store

import (
	"errors"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"halorun/internal/files"
)

// ErrKey reports that the client has used the Idempotency-Key of a job before.
var ErrKey = errors.New("the Idempotency-Key was used before")

// Accept adds a job. Its inputs must be complete at the paths that Input returns. When Accept has
// returned, the job survives every crash.
func (s *Store) Accept(j *Job) error {
	var syncs errgroup.Group
	syncs.SetLimit(32) // the disk does several at a time
	for i := range j.Images {
		syncs.Go(func() error { return files.SyncFile(s.Input(j.ID, i)) })
	}
	if err := syncs.Wait(); err != nil {
		return err
	}
	s.pause()
	if err := files.SyncFolder(filepath.Join(s.dir, inputs)); err != nil {
		return err
	}
	j = j.clone()
	key := [2]string{j.Client, j.Key}
	return s.commit(&change{
		prepare: func() ([][]byte, error) {
			if _, used := s.keys[key]; used {
				return nil, ErrKey
			}
			if j.Key != "" {
				s.keys[key] = j.ID
			}
			return recordsOf(j), nil
		},
		apply: func() {
			s.jobs[j.ID] = j
			s.remember(j)
		},
		undo: func() { delete(s.keys, key) },
	})
}

// Finish records how an image has ended, unless it has ended before. The result must be complete.
// The image's input is then deleted.
func (s *Store) Finish(job string, image int, state State, end End) error {
	if end.Result != "" {
		if err := errors.Join(files.SyncFile(s.Result(end.Result)), files.SyncFolder(filepath.Join(s.dir, results))); err != nil {
			return err
		}
	}
	if len(end.Error) > maxError {
		end.Error = strings.ToValidUTF8(end.Error[:maxError], "") + "…"
	}
	var ended Image
	return s.commit(&change{
		prepare: func() ([][]byte, error) {
			p := s.image(job, image)
			if p == nil || p.End != nil {
				return nil, nil
			}
			ended = *p
			ended.State, ended.End = state, &end
			return [][]byte{recordOf(record{Job: job, From: image, Images: []Image{ended}})}, nil
		},
		apply: func() {
			// Otherwise the image was deleted or cancelled in the meantime.
			if p := s.image(job, image); !s.put(job, image, ended) && (p == nil || p.End.Result != end.Result) {
				s.remove(results, end.Result)
			}
		},
	})
}

// Cancel ends all images of a job that are waiting as failed. The caller then stops what still
// computes them.
func (s *Store) Cancel(job string, end End) error {
	var ended *Job
	return s.commit(&change{
		prepare: func() ([][]byte, error) {
			j := s.jobs[job]
			if j == nil {
				return nil, nil
			}
			if _, all := j.Finished(); all {
				return nil, nil
			}
			ended = j.clone()
			for i := range ended.Images {
				if p := &ended.Images[i]; p.End == nil {
					p.State, p.End = Failed, &end
				}
			}
			return recordsOfImages(ended), nil
		},
		apply: func() {
			if ended != nil {
				for i, p := range ended.Images {
					s.put(job, i, p)
				}
			}
		},
	})
}

// DeleteImage deletes an image with its file, and the job with its last image. The caller then
// stops what still computes the image.
func (s *Store) DeleteImage(job string, image int) error {
	deleted := Image{State: Deleted, End: &End{Time: time.Now().UTC()}}
	return s.commit(&change{
		frees: true,
		prepare: func() ([][]byte, error) {
			p := s.image(job, image)
			if p == nil {
				return nil, nil
			}
			if p.End != nil {
				deleted.End.Time = p.End.Time // so that the job expires at the same time
			}
			return [][]byte{recordOf(record{Job: job, From: image, Images: []Image{deleted}})}, nil
		},
		apply: func() {
			if s.put(job, image, deleted) && s.jobs[job].allDeleted() {
				s.forget(s.jobs[job])
			}
		},
	})
}

// Delete deletes a job with its files. The caller then stops what still computes its images.
func (s *Store) Delete(job string) error {
	return s.commit(&change{
		frees: true,
		prepare: func() ([][]byte, error) {
			if s.jobs[job] == nil {
				return nil, nil
			}
			return [][]byte{recordOf(record{Job: job, Deleted: true})}, nil
		},
		apply: func() {
			if j := s.jobs[job]; j != nil {
				s.forget(j)
			}
		},
	})
}

// Expire deletes the jobs whose last image ended before the given time.
func (s *Store) Expire(before time.Time) error {
	for _, j := range s.Jobs() {
		if at, all := j.Finished(); all && at.Before(before) {
			if err := s.Delete(j.ID); err != nil {
				return err
			}
		}
	}
	return nil
}
