package store

// Usage is what the images of a client occupy.
type Usage struct {
	Images  int // also deleted ones, which take memory until their job is deleted
	Waiting int
	Bytes   int64 // of inputs and results
}

// Usage returns the usage of one client, and of all clients together.
func (s *Store) Usage(client string) (one, all Usage) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.usage[client], s.total
}

func (p *Image) usage() Usage {
	if p.End == nil {
		return Usage{1, 1, p.Bytes}
	}
	return Usage{1, 0, p.End.Bytes}
}

// count adds the usage of an image to the totals, or subtracts it if sign is -1.
func (s *Store) count(client string, u Usage, sign int) {
	s.total = s.total.plus(u, sign)
	if one := s.usage[client].plus(u, sign); one != (Usage{}) {
		s.usage[client] = one
	} else {
		delete(s.usage, client)
	}
}

func (u Usage) plus(v Usage, sign int) Usage {
	return Usage{u.Images + sign*v.Images, u.Waiting + sign*v.Waiting, u.Bytes + int64(sign)*v.Bytes}
}
