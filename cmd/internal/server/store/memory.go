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
	for i := range j.Pictures {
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
	for i := range j.Pictures {
		s.drop(j, i)
	}
	s.vanished(j.ID)
}

// picture returns a picture as it is now, or nil.
func (s *Store) picture(job string, i int) *Picture {
	if j := s.jobs[job]; j != nil {
		return &j.Pictures[i]
	}
	return nil
}

// put changes a picture to its next state and deletes its file of the former one. It reports false if
// the picture does not exist, or has reached that state before.
func (s *Store) put(job string, i int, next Picture) bool {
	now := s.picture(job, i)
	if now == nil || !new(*now).become(next) {
		return false
	}
	j, before := s.own(job), now.State
	s.drop(j, i)
	j.Pictures[i] = next
	s.index(j, i)
	s.noteEnd(j, i)
	s.changed(job, i, before)
	return true
}

// index adds a picture to the indexes.
func (s *Store) index(j *Job, i int) {
	p := j.Pictures[i]
	s.count(j.Client, p.usage(), 1)
	if p.State == Done && p.End.Remarks != nil {
		s.made[[2]string{j.Client, p.End.ETag}] = p.End
	}
	if p.Link != "" {
		s.links[p.Link] = place{j.ID, i}
	}
}

// drop removes a picture from the indexes, and its file.
func (s *Store) drop(j *Job, i int) {
	p := j.Pictures[i]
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
