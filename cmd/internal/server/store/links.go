package store

// place is where an image stands.
type place struct {
	job   string
	image int
}

// Share gives a finished image a link with the given secret, unless it has a link, and returns its
// secret. It returns "" if the image is not done.
func (s *Store) Share(job string, image int, secret string) (string, error) {
	err := s.link(job, image, secret)
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.image(job, image); p != nil && err == nil {
		return p.Link, nil
	}
	return "", err
}

// Unshare ends the link of an image, if it has one.
func (s *Store) Unshare(job string, image int) error { return s.link(job, image, "") }

func (s *Store) link(job string, image int, secret string) error {
	return s.commit(&change{
		prepare: func() ([][]byte, error) {
			if s.image(job, image) == nil {
				return nil, nil
			}
			return [][]byte{recordOf(record{Job: job, From: image, Link: &secret})}, nil
		},
		apply: func() {
			if s.image(job, image) == nil {
				return
			}
			p := &s.own(job).Images[image]
			delete(s.links, p.Link)
			p.share(secret)
			if p.Link != "" {
				s.links[p.Link] = place{job, image}
			}
			s.changed(job, image, p.State)
		},
	})
}

// Linked returns the image whose link has the given secret, and its job, or nil.
func (s *Store) Linked(secret string) (j *Job, image int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at, ok := s.links[secret]; ok {
		return s.lend(s.jobs[at.job]), at.image
	}
	return nil, 0
}
