package scratch

// Segments keeps the segments of an output until all have arrived, for formats that need the whole
// image before they can be written.
type Segments struct {
	Make Maker
	File *File
	Size int64 // of all segments
}

// Begin creates the scratch file.
func (s *Segments) Begin() (err error) {
	s.File, err = New(s.Make)
	return err
}

// WriteSegment keeps the next segment.
func (s *Segments) WriteSegment(b []byte) error {
	_, err := s.File.WriteAt(b, s.Size)
	s.Size += int64(len(b))
	return err
}
