// Package copies gives a host the files of images, for libraries that open files by their names.
//
//	SCRATCH/halorun-JOB-HOST/FILE               each file once, for all processes of the job
//	SCRATCH/halorun-JOB-HOST/PROCESS/IMAGE/PATH hard links to these, in folders like the original ones
//
// So the file system counts the users of a file. It has these laws:
//
//   - A host fetches each byte once while any of its processes holds the image.
//   - A process keeps the images that it holds, and for a moment those that it has released last.
//   - When the last process has ended, even by SIGKILL, nothing is left.
package copies

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/scratch"
	"halorun/internal/sleep"
	"halorun/internal/storage"
)

// Image names the files to copy.
type Image struct {
	Key string // differs between images, and between the versions of one
	// List returns the names of the files, and their size as far as that is known.
	List func() (names []string, bytes int64, err error)
	Open func(name string) (storage.File, error)
}

// Path returns where a file lies in the folder of its image.
func Path(folder, name string) string {
	return folder + path.Clean("/"+strings.Replace(name, "://", "/", 1))
}

// Folder has the copies of one process. It is safe for concurrent use.
type Folder struct {
	shared, own string
	watcher     *exec.Cmd
	lifeline    io.Closer

	mu       sync.Mutex
	images   map[string]*copied // by Image.Key
	released []*copied          // still held, since a next stage or page opens them again
	expiry   *time.Timer        // of released
}

type copied struct {
	key, dir string
	holders  int // guarded by Folder.mu

	mu       sync.Mutex
	names    []string
	complete bool
}

// removal waits for the end of its stdin, and then removes what no other process uses.
const removal = `trap '' HUP INT TERM; read line; rm -rf "$1"; find "$0" -maxdepth 1 -type f -links 1 -exec rm -f {} +; rmdir "$0"`

// New returns a Folder in dir, which is as for scratch.In. All processes with the same job share their files.
func New(dir, job string) (*Folder, error) {
	host, _ := os.Hostname() // it matters only if hosts share dir
	shared, err := platform.Abs(filepath.Join(scratch.Folder(dir), "halorun-"+job+"-"+host))
	if err != nil {
		return nil, err
	}
	f := &Folder{shared: shared, own: filepath.Join(shared, rand.Text()[:8]), images: make(map[string]*copied)}
	f.expiry = time.AfterFunc(keptTime, f.expire)

	f.watcher = exec.Command("/bin/sh", "-c", removal, f.shared, f.own)
	f.watcher.Env = []string{"PATH=/bin:/usr/bin:" + os.Getenv("PATH")}
	f.watcher.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // so that signals for the job spare it
	if f.lifeline, err = f.watcher.StdinPipe(); err != nil {
		return nil, err
	}
	return f, f.watcher.Start()
}

// Close removes the copies.
func (f *Folder) Close() {
	f.lifeline.Close()
	_ = f.watcher.Wait() // it fails while other processes have copies
}

// Holder keeps copies from being removed. The zero value holds none.
type Holder struct {
	folder atomic.Pointer[Folder]
	held   []*copied // guarded by Folder.mu
}

// Copy returns the folder with the files of an image. A Holder serves only one Folder.
func (f *Folder) Copy(ctx context.Context, h *Holder, image Image) (string, error) {
	c := f.hold(h, image.Key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.complete {
		return c.dir, nil
	}

	names, bytes, err := image.List()
	if err != nil {
		return "", err
	}
	c.names = slices.Compact(slices.Sorted(slices.Values(names)))
	for began := time.Now(); ; {
		err = f.fill(ctx, c, image, bytes)
		if err == nil {
			c.complete = true
			return c.dir, nil
		}
		f.remove(c)
		if !files.IsFull(err) || time.Since(began) > longestWait || !f.makeSpace(ctx, h, c, bytes) {
			return "", err
		}
	}
}

const (
	keptTime    = 10 * time.Second // of released copies
	longestWait = time.Hour        // for other images to leave the disk
)

// makeSpace waits a moment for other images to leave the disk, and reports whether that can help. A
// Holder with other images must not wait, since two could wait for each other.
func (f *Folder) makeSpace(ctx context.Context, h *Holder, c *copied, bytes int64) bool {
	f.mu.Lock()
	hadReleased, holdsOthers := f.released != nil, len(h.held) > 1
	f.keepOnly(nil)
	f.mu.Unlock()
	if hadReleased || holdsOthers {
		return hadReleased
	}

	var others int64
	entries, _ := os.ReadDir(f.shared)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && !e.IsDir() && !strings.HasPrefix(e.Name(), sum(c.key)) {
			others += info.Size()
		}
	}
	disk, _ := platform.DiskAt(f.shared)
	return others > 0 && bytes <= disk.Free+others && sleep.For(ctx, mathrand.N(400*time.Millisecond))
}

func (f *Folder) hold(h *Holder, key string) *copied {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.images[key]
	if c == nil {
		c = &copied{key: key, dir: filepath.Join(f.own, rand.Text()[:8])}
		f.images[key] = c
	}
	if !slices.Contains(h.held, c) {
		c.holders++
		h.held = append(h.held, c)
	}
	h.folder.Store(f)
	return c
}

// Release ends the use of the copies.
func (h *Holder) Release() {
	f := h.folder.Swap(nil)
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.keepOnly(h.held)
	h.held = nil
	f.expiry.Reset(keptTime)
}

func (f *Folder) expire() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.keepOnly(nil)
}

// keepOnly replaces the released copies. f.mu must be held.
func (f *Folder) keepOnly(released []*copied) {
	for _, c := range f.released {
		c.holders--
		if c.holders == 0 {
			delete(f.images, c.key)
			f.remove(c)
		}
	}
	f.released = released
}

// remove leaves to the watcher what it cannot remove.
func (f *Folder) remove(c *copied) {
	_ = os.RemoveAll(c.dir)
	for _, name := range c.names {
		removeUnused(f.sharedPath(c, name))
	}
}

// removeUnused removes a file that has no other name. It also empties it, since a library may keep it open.
func removeUnused(path string) {
	file, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return
	}
	defer file.Close()
	hasNames := func(n uint64) bool {
		var st unix.Stat_t
		return unix.Fstat(int(file.Fd()), &st) == nil && uint64(st.Nlink) == n
	}
	if hasNames(1) && os.Remove(path) == nil && hasNames(0) { // another process may have linked it meanwhile
		_ = file.Truncate(0)
	}
}

func (f *Folder) sharedPath(c *copied, name string) string {
	return filepath.Join(f.shared, sum(c.key)+sum(name))
}

func sum(text string) string { return fmt.Sprintf("%x", sha256.Sum224([]byte(text))) }
