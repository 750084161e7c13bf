package job

import (
	"fmt"
	"io"
	"os"
	"sync"

	"halorun/internal/storage"
	"halorun/launcher/roster"
	"halorun/ranks/sink"
)

// lineSink receives the lines that ranks print.
type lineSink struct {
	*Request
	files []io.WriteCloser // by rank, if OutputDir is set
	once  sync.Once        // for the first write error

	warnings rankWarnings
}

// openLines creates a file for each rank in OutputDir, if that is set.
func (o *Request) openLines(size int) (*lineSink, error) {
	s, dir := &lineSink{Request: o}, o.OutputDir
	if dir == "" {
		return s, nil
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, &sink.Error{Name: dir, Err: err}
	}
	width := len(fmt.Sprint(size - 1))
	for rank := range size {
		f, err := os.Create(storage.Join(dir, fmt.Sprintf("rank-%0*d.log", width, rank)))
		if err != nil {
			s.close()
			return nil, &sink.Error{Name: dir, Err: err}
		}
		s.files = append(s.files, f)
	}
	return s, nil
}

// line writes one line of a rank.
func (s *lineSink) line(rank int, host, stream, line string) {
	tagged := line
	if s.TagOutput {
		tagged = fmt.Sprintf("[%s@%s] %s", roster.RankName(rank), host, line)
	}
	var err error
	if rank >= 0 && rank < len(s.files) {
		_, err = io.WriteString(s.files[rank], tagged+"\n")
	} else if s.TagOutput || stream != "stderr" || !s.warnings.repeats(rank, line) {
		err = s.Lines(rank, host, stream, line, tagged)
	}
	s.check(err)
}

func (s *lineSink) check(err error) {
	if err != nil && len(s.files) > 0 {
		s.once.Do(func() { s.Log.Error(fmt.Sprintf("some output of the ranks is lost: %v", err)) })
	}
}

func (s *lineSink) close() {
	for _, f := range s.files {
		s.check(f.Close())
	}
}
