package store

import (
	"os"
	"path/filepath"
)

// remember adds a new job to the indexes.
func (s *Store) remember(j *Job) {
	if j.Key != "" {
		s.keys[[2]string{j.Client, j.Key}] = j.ID
	}
	for i := range j.Images {
		s.index(j, i)
		s.noteEnd(j, i)
	}
}

// forget removes a job from memory, and its files.
func (s *Store) forget(j *Job) {
	delete(s.jobs, j.ID)
	delete(s.lent, j.ID)
	if key := [2]string{j.Client, j.Key}; s.keys[key] == j.ID {
		delete(s.keys, key)
	}
	for i := range j.Images {
		s.drop(j, i)
	}
	s.vanished(j.ID)
}

// image returns an image as it is now, or nil.
func (s *Store) image(job string, i int) *Image {
	if j := s.jobs[job]; j != nil {
		return &j.Images[i]
	}
	return nil
}

// put changes an image to its next state and deletes its file of the former one. It reports false if
// the image does not exist, or has reached that state before.
func (s *Store) put(job string, i int, next Image) bool {
	now := s.image(job, i)
	if now == nil || !new(*now).become(next) {
		return false
	}
	j, before := s.own(job), now.State
	s.drop(j, i)
	j.Images[i] = next
	s.index(j, i)
	s.noteEnd(j, i)
	s.changed(job, i, before)
	return true
}

// index adds an image to the indexes.
func (s *Store) index(j *Job, i int) {
	p := j.Images[i]
	s.count(j.Client, p.usage(), 1)
	if p.State == Done && p.End.Remarks != nil {
		s.made[[2]string{j.Client, p.End.ETag}] = p.End
	}
	if p.Link != "" {
		s.links[p.Link] = place{j.ID, i}
	}
}

// drop removes an image from the indexes, and its file.
func (s *Store) drop(j *Job, i int) {
	p := j.Images[i]
	s.count(j.Client, p.usage(), -1)
	delete(s.links, p.Link)
	if p.End == nil {
		s.remove(inputs, inputName(j.ID, i))
		return
	}
	if tag := [2]string{j.Client, p.End.ETag}; s.made[tag] == p.End {
		delete(s.made, tag)
	}
	s.remove(results, p.End.Result)
}

// remove deletes an unneeded file. If that fails, sweep deletes the file later.
func (s *Store) remove(folder, name string) {
	if name != "" {
		_ = os.Remove(filepath.Join(s.dir, folder, name))
	}
}
