package store

// place is where a picture stands.
type place struct {
	job     string
	picture int
}

// Share gives a finished picture a link with the given secret, unless it has a link, and returns its
// secret. It returns "" if the picture is not done.
func (s *Store) Share(job string, picture int, secret string) (string, error) {
	err := s.link(job, picture, secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.picture(job, picture); p != nil && err == nil {
		return p.Link, nil
	}
	return "", err
}

// Unshare ends the link of a picture, if it has one.
func (s *Store) Unshare(job string, picture int) error { return s.link(job, picture, "") }

func (s *Store) link(job string, picture int, secret string) error {
	return s.commit(&change{
		prepare: func() ([][]byte, error) {
			if s.picture(job, picture) == nil {
				return nil, nil
			}
			return [][]byte{recordOf(record{Job: job, From: picture, Link: &secret})}, nil
		},
		apply: func() {
			if s.picture(job, picture) == nil {
				return
			}
			p := &s.own(job).Pictures[picture]
			delete(s.links, p.Link)
			p.share(secret)
			if p.Link != "" {
				s.links[p.Link] = place{job, picture}
			}
			s.changed(job, picture, p.State)
		},
	})
}

// Linked returns the picture whose link has the given secret, and its job, or nil.
func (s *Store) Linked(secret string) (j *Job, picture int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.links[secret]; ok {
		return s.lend(s.jobs[at.job]), at.picture
	}
	return nil, 0
}
