package server

import "sync"

// volume sums up the pictures that are passed to the ranks.
type volume struct {
	mu         sync.Mutex
	open, done int64 // pixels
	pictures   int   // that are open
}

// begin counts a picture. end gets the error of Ranks.Do.
func (v *volume) begin(pixels int64) (end func(error)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.open, v.pictures = v.open+pixels, v.pictures+1
	return func(err error) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.open, v.pictures = v.open-pixels, v.pictures-1
		if err == nil {
			v.done += pixels
		}
	}
}

// Pixels returns how many pixels the ranks have computed, and how many wait. Pictures whose headers
// are unread count with the mean size of the others that wait.
func (s *Server) Pixels() (done, waiting float64) {
	_, all := s.Store.Usage("")
	v := &s.volume
	v.mu.Lock()
	defer v.mu.Unlock()
	var begun int64
	seen := make(map[*Picture]bool) // all ranks share a large picture
	for _, r := range s.Ranks.Status() {
		for _, w := range r.Pictures {
			if !seen[w.Picture] {
				seen[w.Picture] = true
				begun += int64(w.Part * float64(w.pixels))
			}
		}
	}
	unread := float64(max(0, all.Waiting-v.pictures)) * float64(v.open) / float64(max(1, v.pictures))
	return float64(v.done + begun), float64(v.open-begun) + unread
}
