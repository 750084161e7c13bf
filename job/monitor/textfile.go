package monitor

import (
	"bufio"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
)

const (
	textfileInterval = 10 * time.Second
	lastSuccessName  = "halorun_job_last_success_time_seconds"
)

// Textfile keeps a job's metrics in a file for the textfile collector of node_exporter.
type Textfile struct {
	path        string
	board       *observe.Board
	meter       progress.Meter
	lastSuccess float64
	stop        chan struct{}
}

// StartTextfile writes the file now, and then at intervals until Close.
func StartTextfile(path string, b *observe.Board) (*Textfile, error) {
	t := &Textfile{path: path, board: b, lastSuccess: lastSuccessIn(path), stop: make(chan struct{})}
	if err := t.write(); err != nil {
		return nil, err
	}
	go func() {
		for {
			select {
			case <-time.After(textfileInterval):
				_ = t.write() // Close reports an error that lasts
			case <-t.stop:
				return
			}
		}
	}()
	return t, nil
}

// Close writes the file for the last time. It does nothing on nil.
func (t *Textfile) Close() error {
	if t == nil {
		return nil
	}
	t.stop <- struct{}{}
	return t.write()
}

func (t *Textfile) write() error {
	s, isStream := t.board.Snapshot(), files.IsRedirected(t.path)
	if isStream && s.End == nil { // it gets the metrics once
		return nil
	}
	st := t.meter.Take(&s)
	if s.End != nil && s.State == observe.Done {
		t.lastSuccess = seconds(s.End.Time)
	}
	all := slices.Concat(jobFamilies(&s, &st), endFamilies(&s, t.lastSuccess), rankFamilies(&s, &st))
	var b bytes.Buffer
	// node_exporter joins all files of a folder, and drops samples whose labels are the same.
	_ = writeFamilies(&b, all, "name", strings.TrimSuffix(filepath.Base(t.path), ".prom")) // a bytes.Buffer never fails
	if !isStream {
		return files.Write(t.path, b.Bytes(), 0o644) // node_exporter runs as another user
	}
	f, err := files.OpenOutput(t.path, os.O_WRONLY)
	if err != nil {
		return err
	}
	_, err = b.WriteTo(f)
	return errors.Join(err, f.Close())
}

// endFamilies returns the metrics that only a file can show, because it outlasts the job.
func endFamilies(s *observe.Status, lastSuccess float64) []family {
	all := []family{{lastSuccessName, gauge, "End time of the last successful job with this file, in seconds since 1970; 0 if there was none.", one(lastSuccess)}}
	if s.End == nil {
		return all
	}
	return append(all,
		family{"halorun_job_exit_status", gauge, "Exit status of the job.", one(float64(s.End.ExitStatus))},
		family{"halorun_job_end_time_seconds", gauge, "End time of the job, in seconds since 1970.", one(seconds(s.End.Time))},
		family{"halorun_job_duration_seconds", gauge, "Time from the start of the job to its end.", one(s.End.Time.Sub(s.Began).Seconds())})
}

// lastSuccessIn returns the time of the last success that an earlier job has left in a file, or 0.
func lastSuccessIn(path string) float64 {
	f, _, err := files.OpenRegular(path, os.O_RDONLY)
	if err != nil {
		return 0
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if line := lines.Text(); strings.HasPrefix(line, lastSuccessName+"{") {
			at, _ := strconv.ParseFloat(line[strings.LastIndexByte(line, ' ')+1:], 64)
			return at
		}
	}
	return 0
}
