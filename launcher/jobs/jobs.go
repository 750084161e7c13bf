// Package jobs stores what is needed to resume failed jobs. Each job has a folder on every host
// that took part.
//
//	ROOT/JOB/job.json    the job's description; only on the machine where it was started
//	ROOT/JOB/*.seg       the ledger: what ranks on this host have finished
//	ROOT/.halorun.head.* which process is the head; see Head
//
// If ROOT is an address, the store has the description and a copy of all ledgers; see Place.
//
// Folders that have not changed for a long time are removed. If the disk is nearly full, the oldest
// ones are removed as well.
package jobs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/launcher/sent"
)

// Job describes a job that can be resumed.
type Job struct {
	ID      string              `json:"job"`
	Begun   time.Time           `json:"begun"`
	Input   string              `json:"input"`  // absolute path, or address
	Output  string              `json:"output"` // absolute path, or address
	Ops     []string            `json:"ops"`
	Flags   map[string][]string `json:"flags"`   // by name; 'halorun resume' uses them
	Version string              `json:"version"` // of the program
	Remove  []string            `json:"remove"`  // temporary files by absolute path, and drafts in stores
	Size    int64               `json:"size"`    // of INPUT, in bytes
	ModTime time.Time           `json:"mod_time"`
	Sample  []byte              `json:"sample"` // checksum of parts of INPUT
	Full    string              `json:"full"`   // checksum of all of INPUT; "" if unknown
	Ledger  []byte              `json:"ledger"` // the identity in the ledger's records
	Rows    int64               `json:"rows"`   // of OUTPUT
	Done    int64               `json:"done"`   // rows of OUTPUT that are done

	// Schema is 0 in the records of 0.6.0 and before. Former has the Settings that such a record had.
	Schema int               `json:"schema,omitempty"`
	Former map[string]string `json:"former,omitzero"`

	// Sections says that the checkpoints are for ranges of columns. Earlier releases had only whole rows.
	Sections bool `json:"sections,omitempty"`
	// SectionWidth is their width if the number of ranks has decided it, and otherwise 0.
	SectionWidth int `json:"section_width,omitempty"`

	// Links describes all files of an INPUT that has several. Size, ModTime and Sample are those of its root file.
	Links Links `json:"links,omitzero"`

	// With describes the partners of a job on one image.
	With []Partner `json:"with,omitempty"`

	// Computed is the part of all stages together that checkpoints keep, from 0 to 1. Done counts
	// the last stage, kept or not. It is nil for many images.
	Computed *float64 `json:"computed,omitempty"`

	// Settings are the options that affect OUTPUT. Jobs of version 4260c46 have none.
	Settings  map[string]string `json:"settings,omitempty"`
	Revisions map[string]int    `json:"revisions,omitempty"` // of the code that makes OUTPUT
	// Hosts are the hosts of the hostfile, one line each, in case it cannot be read again.
	Hosts []string `json:"hosts,omitempty"`
	// Uploads has the unfinished outputs of large images among many, by their addresses. Remove lists them, too.
	Uploads map[string]Upload `json:"uploads,omitempty"`
	// Index says that Output is an index of the images.
	Index bool `json:"index,omitempty"`
	// Open has those of Ops, by index, that show defaults for 8 bits which the user has omitted. A folder may
	// hold deeper images, too.
	Open map[int]string `json:"open_ops,omitempty"`
	// Query says that Input or a partner was a URL with a query or a password, which are not recorded.
	Query bool `json:"query,omitempty"`
	// Takeovers counts the heads that were replaced while they were only silent.
	Takeovers int `json:"takeovers,omitempty"`
	// Head is the key of the lease that its latest head held, or "".
	Head string `json:"head,omitempty"`
	// Dir is the working directory of a job with python or exec, whose code may name files in it.
	Dir string `json:"dir,omitempty"`
	// Sent identifies the files of option send.
	Sent sent.Sums `json:"sent,omitzero"`
	// Environments are the Python environments that have worked for the job.
	Environments json.RawMessage `json:"environments,omitempty"`
	// Foreign says that another user may have written this description.
	Foreign bool `json:"-"`
	// Over says that a job in a store cannot be resumed any more, and only waits for its removal.
	Over bool `json:"-"`
}

// Schema is the Job.Schema of this release.
const Schema = 1

// Upload is the draft of an output in a store. Key is a checksum of all that decides its content.
type Upload struct {
	Draft string `json:"draft"`
	Key   string `json:"key"`
}

// Links has the fields of a links.Set that tell a change.
type Links struct {
	Files   int    `json:"files"`
	ModTime int64  `json:"mod_time"`
	Sum     string `json:"sum"`
	Dir     string `json:"dir"` // the working directory, in which names in a VRT may begin
	Began   int64  `json:"began,omitempty"`
}

// Partner describes another input. Sample is a checksum of parts of it, and Full one of all of it,
// or "" if that is unknown.
type Partner struct {
	Links  Links  `json:"links"`
	Sample []byte `json:"sample"`
	Full   string `json:"full,omitempty"`
}

// SetOpen stores the operations in the form of kernels.Chain.Open.
func (j *Job) SetOpen(ops []string) {
	j.Open = make(map[int]string)
	for i, op := range ops {
		if op != j.Ops[i] {
			j.Open[i] = op
		}
	}
}

// OpenOps returns the operations with which the job continues.
func (j *Job) OpenOps() []string {
	ops := slices.Clone(j.Ops)
	for i := range ops {
		ops[i] = cmp.Or(j.Open[i], ops[i])
	}
	return ops
}

// Root returns the default folder of this user's jobs on this host.
func Root() (string, error) {
	if dir := os.Getenv("XDG_STATE_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "halorun", "jobs"), nil
	}
	home, err := homeFolder()
	if err != nil {
		return "", notice.Errorf("no folder for checkpoints: %w; set option checkpoint-dir", err)
	}
	return filepath.Join(home, ".local", "state", "halorun", "jobs"), nil
}

// HostRoot returns Root, or a temporary folder if this user has no home.
func HostRoot() string {
	root, err := Root()
	if err != nil {
		return filepath.Join(os.TempDir(), fmt.Sprintf("halorun-%d", os.Getuid()))
	}
	return root
}

// homeFolder returns HOME. Services often start without it; then the user database is asked.
func homeFolder() (string, error) {
	home, err := os.UserHomeDir()
	if err == nil {
		return home, nil
	}
	if u, unknown := user.Current(); unknown == nil {
		if st, missing := os.Stat(u.HomeDir); missing == nil && st.IsDir() {
			return u.HomeDir, nil
		}
	}
	return "", err
}

const file = "job.json"

// File returns the path of a job's description.
func File(root, id string) string { return filepath.Join(root, id, file) }

// Save writes the description of a job.
func (j *Job) Save(root string) error {
	b, err := json.MarshalIndent(j, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(root, j.ID), 0o700); err != nil {
		return err
	}
	return files.Write(File(root, j.ID), append(b, '\n'), 0o600)
}

// errNoID is the error for names that cannot be a job's ID.
var errNoID = fmt.Errorf("not a job: %w", fs.ErrNotExist)

// Load reads the description of a job. If it does not exist, the error is fs.ErrNotExist.
func Load(root, id string) (*Job, error) {
	if id == "" || id != filepath.Base(id) || strings.HasPrefix(id, ".") {
		return nil, fmt.Errorf("%q is %w", id, errNoID)
	}
	files.RefreshName(File(root, id))
	f, st, err := files.OpenRegular(File(root, id), os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if st.Size() > maxFile {
		return nil, fmt.Errorf("%s is not the description of a job", File(root, id))
	}
	b, err := io.ReadAll(io.LimitReader(f, maxFile))
	if err != nil {
		return nil, err
	}
	j, err := Parse(b, File(root, id), id)
	if err == nil {
		j.Foreign = int(st.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || st.Mode()&0o022 != 0
	}
	return j, err
}

// maxFile limits the size of a description, in bytes.
const maxFile = 4 << 20

// ErrRuns says that a job is running.
var ErrRuns = storage.ErrLocked

// Lock prevents other processes from running or removing a job, until unlock is called or this
// process ends. If another process holds the lock, the error is ErrRuns.
func Lock(root, id string) (unlock func(), err error) {
	lock, err := local.Store{}.Lock(context.Background(), filepath.Join(root, id), storage.LockOptions{})
	if err != nil {
		return nil, err
	}
	return func() { _ = lock.Release() }, nil // a local one never fails
}

// List returns the jobs that can be resumed, the latest first. It leaves out unreadable
// descriptions.
func List(root string) ([]*Job, error) {
	entries, err := os.ReadDir(root)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var all []*Job
	for _, e := range entries {
		if j, err := Load(root, e.Name()); err == nil {
			all = append(all, j)
		}
	}
	slices.SortFunc(all, latestFirst)
	return all, nil
}

func latestFirst(a, b *Job) int { return b.Begun.Compare(a.Begun) }

// Remove removes a job: its description, its temporary files and its ledger on this host.
func Remove(root, id string) error {
	return inFolders{Place{Root: root}}.removeLocked(context.Background(), id, nil)
}

// Sweep removes the files of this package and of the ledger from a job's folder, and then the
// folder. If the folder contains other files, they stay, and Sweep returns an error.
func Sweep(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, e := range entries {
		if isOurs(e) {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// isOurs reports whether this package or the ledger has written an entry of a job's folder.
func isOurs(e fs.DirEntry) bool {
	return !e.IsDir() && (e.Name() == local.LockFile || strings.HasPrefix(strings.TrimPrefix(e.Name(), "."), file) || strings.HasSuffix(e.Name(), ".seg"))
}

// isID reports whether name is a job's ID: eight hexadecimal digits.
func isID(name string) bool {
	return len(name) == 8 && strings.Trim(name, "0123456789abcdef") == ""
}
