package monitor

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"halorun/launcher/observe"
)

// Pipe is a Source that reads snapshots, one a line, from the output of 'halorun top --json
// --stream', usually on another host.
type Pipe struct {
	r     io.ReadCloser
	lines *bufio.Scanner
}

// NewPipe returns a source that reads r.
func NewPipe(r io.ReadCloser) *Pipe {
	p := &Pipe{r, bufio.NewScanner(r)}
	p.lines.Buffer(nil, maxAnswer)
	return p
}

// Look returns the jobs of the next line, or io.EOF after the last one. It closes r when ctx ends.
func (p *Pipe) Look(ctx context.Context, _ string) ([]*observe.Status, error) {
	defer context.AfterFunc(ctx, func() { p.r.Close() })()
	if !p.lines.Scan() {
		return nil, errors.Join(p.lines.Err(), io.EOF)
	}
	var snap Snapshot
	if err := json.Unmarshal(p.lines.Bytes(), &snap); err != nil {
		return nil, fmt.Errorf("the remote halorun top sent an invalid snapshot: %w", err)
	}
	var all []*observe.Status
	for i := range snap.Jobs {
		all = append(all, &snap.Jobs[i].Status)
	}
	return all, nil
}
