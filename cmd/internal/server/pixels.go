package server

import "sync"

// volume counts the pixels that are passed to the ranks, for autoscaling. An image is open while
// its call of Ranks.Do has not returned.
type volume struct {
	mu         sync.Mutex
	open, done int64 // pixels
	images     int   // that are open
}

// begin counts an image. end gets the error of Ranks.Do.
func (v *volume) begin(pixels int64) (end func(error)) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.open, v.images = v.open+pixels, v.images+1
	return func(err error) {
		v.mu.Lock()
		defer v.mu.Unlock()
		v.open, v.images = v.open-pixels, v.images-1
		if err == nil {
			v.done += pixels
		}
	}
}

// Pixels returns how many pixels the ranks have computed, and how many wait. Images whose headers
// are unread count with the mean size of the others that wait.
func (s *Server) Pixels() (done, waiting float64) {
	_, all := s.Store.Usage("")
	v := &s.volume
	v.mu.Lock()
	defer v.mu.Unlock()
	var begun int64
	seen := make(map[*Image]bool) // all ranks share a large image
	for _, r := range s.Ranks.Status() {
		for _, w := range r.Images {
			if !seen[w.Image] {
				seen[w.Image] = true
				begun += int64(w.Part * float64(w.pixels))
			}
		}
	}
	unread := float64(max(0, all.Waiting-v.images)) * float64(v.open) / float64(max(1, v.images))
	return float64(v.done + begun), float64(v.open-begun) + unread
}
