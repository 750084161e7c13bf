package store

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// Standby is a server that waits to take over a data folder. It describes itself in a file of the
// folder, which it locks and touches as long as it waits. Nothing else depends on this file.
type Standby struct {
	Host  string    `json:"host"`
	PID   int       `json:"pid"`
	Since time.Time `json:"since"`
}

const (
	standbyPrefix = "standby-"
	// silentTime is how long a file may be untouched before its standby counts as lost. A host that has
	// crashed may still hold its locks on a network file system.
	silentTime = time.Minute
	// maxStandby limits the size of the file in bytes.
	maxStandby = 4 << 10
)

// announcement is the file of this standby. All errors are ignored: a full disk must not stop a
// standby.
type announcement struct {
	dir     string
	since   time.Time
	file    *os.File
	touched time.Time
}

// keep touches the file, and creates it if it is missing.
func (a *announcement) keep() {
	now := time.Now()
	if now.Sub(a.touched) < silentTime/8 {
		return
	}
	a.touched = now
	if a.file == nil {
		a.begin()
	}
	if a.file != nil && os.Chtimes(a.file.Name(), now, now) != nil {
		a.end()
	}
}

func (a *announcement) begin() {
	host, _ := os.Hostname()
	b, err := json.Marshal(Standby{host, os.Getpid(), a.since})
	if err != nil {
		return
	}
	if a.file, err = os.CreateTemp(a.dir, standbyPrefix); err != nil {
		return
	}
	err = platform.Lock(a.file)
	if err == nil {
		_, err = a.file.Write(b)
	}
	if err != nil || files.CheckClose(a.file) != nil {
		a.end()
	}
}

// end removes the file.
func (a *announcement) end() {
	if a.file != nil {
		_ = os.Remove(a.file.Name())
		a.file.Close()
		a.file = nil
	}
}

// Standbys returns the servers that wait to take over the folder. It removes the files of standbys that
// were killed.
func (s *Store) Standbys() (all []Standby) {
	entries, _ := os.ReadDir(s.dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), standbyPrefix) {
			continue
		}
		if one := readStandby(filepath.Join(s.dir, e.Name())); one != nil {
			all = append(all, *one)
		}
	}
	return all
}

// readStandby returns nil if the standby is lost.
func readStandby(path string) *Standby {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return nil
	}
	silent := time.Since(st.ModTime()) > silentTime
	if !platform.IsLocked(f) {
		if silent { // otherwise it may be about to lock the file
			_ = os.Remove(path)
		}
		return nil
	}
	var one Standby
	b, err := io.ReadAll(io.LimitReader(f, maxStandby))
	if silent || err != nil || json.Unmarshal(b, &one) != nil {
		return nil
	}
	return &one
}
