package job

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/ranks/folder"
	"halorun/ranks/sink"
)

// ImageLine is a line of Request.ImagesLog. Scripts rely on its names.
type ImageLine struct {
	Input   string  `json:"input"`
	Page    int     `json:"page,omitempty"` // if each page is an image
	Output  string  `json:"output"`
	State   string  `json:"state"` // done, failed or resumed
	Kind    string  `json:"kind"`  // of a failure: data, io, rank or code
	Reason  string  `json:"reason"`
	Width   int     `json:"width"`
	Height  int     `json:"height"`
	Bytes   int64   `json:"bytes"` // of the output
	Rank    int     `json:"rank"`
	Seconds float64 `json:"seconds"`

	OutputWidth  int `json:"output_width"`
	OutputHeight int `json:"output_height"`

	Notices []string `json:"notices,omitempty"`
}

// imagesLog is the file Request.ImagesLog. A nil imagesLog does nothing.
type imagesLog struct {
	file io.WriteCloser
	stop func() // closes file even if a write blocks
	lost error  // of the first write that has failed
}

// createImagesLog returns nil for the name "".
func createImagesLog(ctx context.Context, name string) (*imagesLog, error) {
	if name == "" {
		return nil, nil
	}
	if err := files.MountAt(filepath.Dir(name)).CheckAmends(); err != nil && !files.IsStream(name) && !files.IsRedirected(name) {
		return nil, &sink.Error{Name: name, Err: err}
	}
	file, stop, err := files.Create(ctx, name)
	if err != nil {
		return nil, &sink.Error{Name: name, Err: err}
	}
	return &imagesLog{file: file, stop: stop}, nil
}

func (l *imagesLog) write(r *folder.Record, output string, w notice.Wording) {
	if l == nil || l.lost != nil {
		return
	}
	line := ImageLine{
		Input: r.In, Page: r.Page, Output: output, State: r.State, Kind: r.Kind, Reason: r.Reason.In(w),
		Width: r.Width, Height: r.Height, Bytes: r.Bytes, Rank: r.Rank, Seconds: r.Seconds, Notices: r.Notices.In(w),
	}
	if r.State != folder.Failed {
		line.OutputWidth, line.OutputHeight = r.OutWidth, r.OutHeight
	}
	b, err := json.Marshal(line)
	if err == nil {
		_, err = l.file.Write(append(b, '\n'))
	}
	if err != nil {
		l.lost = fmt.Errorf("write the images log: %w", err)
	}
}

func (l *imagesLog) failure() error {
	if l == nil {
		return nil
	}
	return l.lost
}

// close returns the first error of the log. It may be called again.
func (l *imagesLog) close() error {
	if l == nil {
		return nil
	}
	l.stop()
	if err := l.file.Close(); err != nil && !errors.Is(err, fs.ErrClosed) {
		l.lost = cmp.Or(l.lost, fmt.Errorf("write the images log: %w", err))
	}
	return l.lost
}
