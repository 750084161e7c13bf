package codec

import (
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/scratch"
)

// idleTime is how long a process waits for its next task. A server must not keep its memory.
const idleTime = 5 * time.Second

// idle holds the processes that wait for a task, the latest last.
var idle struct {
	sync.Mutex
	all []*process
}

// spent maps each running *process to its processor time at the end of its latest task.
var spent sync.Map

// Run lets the program read one file and write another, and waits for it.
func Run(from *os.File, to *scratch.File, do string, args ...string) error {
	p, err := takeOrStart("")
	if err != nil {
		return err
	}
	if !p.do(from, to.Descriptor(), append([]string{do}, args...)) {
		return p.failure(to)
	}
	var cpu unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CPU, &cpu) == nil && cpu.Max != unix.RLIM_INFINITY {
		p.stop() // the times of its images would add up to the hard limit
	} else {
		keep(p)
	}
	return nil
}

// Prepare starts the program for an image of a format, such as webp, so that it is ready when Run
// needs it. It does nothing if a process is idle.
func Prepare(format string) error {
	p, err := takeOrStart(format)
	if err == nil {
		keep(p)
	}
	return err
}

func takeOrStart(format string) (*process, error) {
	if p := take(); p != nil {
		return p, nil
	}
	return start(format)
}

// take returns an idle process, or nil.
func take() *process {
	idle.Lock()
	defer idle.Unlock()
	for len(idle.all) > 0 {
		p := idle.all[len(idle.all)-1]
		idle.all = idle.all[:len(idle.all)-1]
		p.expiry.Stop()
		select {
		case <-p.ended:
			p.socket.Close()
		default:
			return p
		}
	}
	return nil
}

// keep makes a process idle.
func keep(p *process) {
	idle.Lock()
	defer idle.Unlock()
	idle.all = append(idle.all, p)
	p.expiry = time.AfterFunc(idleTime, func() {
		idle.Lock()
		defer idle.Unlock()
		if i := slices.Index(idle.all, p); i >= 0 {
			idle.all = slices.Delete(idle.all, i, i+1)
			p.stop()
		}
	})
}

// Stop ends the idle processes. A program calls it before it exits: the processes would end anyway,
// but as orphans, and tools such as 'time' would miss their processor time.
func Stop() {
	for p := take(); p != nil; p = take() {
		p.stop()
	}
}

// RunningTime returns the processor time of the finished tasks of all running processes. The kernel
// adds it to the time of this process's children only when they have ended.
func RunningTime() (sum time.Duration) {
	for _, used := range spent.Range {
		sum += used.(time.Duration)
	}
	return sum
}

// IsRunning reports whether RunningTime counts a process.
func IsRunning(pid int) bool {
	for p := range spent.Range {
		if p.(*process).cmd.Process.Pid == pid {
			return true
		}
	}
	return false
}
