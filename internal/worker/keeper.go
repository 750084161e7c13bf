package worker

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// A keeper is the parent of the user's process, and adopts all its orphans. When that process or
// the rank ends, the keeper kills the remaining descendants and collects their CPU time. The rank
// cannot do that itself, because it may get SIGKILL.
//
// The keeper has its own process group, so it survives when the agent kills the rank's group. The
// user's process is in the rank's group, so it is suspended and continued with the rank.
//
// Its arguments are keeperName, the rank's group and the command line.
const keeperName = "halorun-keeper"

// The keeper's descriptors after the three streams of the user's process.
const (
	lifelineFD = 3 + iota // a pipe that ends when the rank closes it or dies
	printsFD              // the rank's stdout, which the user's process gets as descriptor 3
)

// Exit statuses as the shell has them.
const (
	statusNotExecutable = 126
	statusNotFound      = 127
	statusSignal        = 128 // plus the number of the signal
)

// Every program that links this package can be a keeper. During init the main thread is locked,
// which Pdeathsig needs.
func init() {
	if len(os.Args) > 2 && os.Args[0] == keeperName {
		group, _ := strconv.Atoi(os.Args[1])
		syscall.Exit(keep(group, os.Args[2:]))
	}
}

// keep runs a command, and returns its exit status when no descendant is left.
func keep(group int, args []string) int {
	_ = os.WriteFile("/proc/self/comm", []byte("keeper"), 0) // 'pkill -9 halorun' must not match it
	_ = unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)  // without it, the agent ends the orphans
	for _, fd := range numbersIn("/proc/self/fd") {
		syscall.CloseOnExec(fd) // the rank may have inherited INPUT and OUTPUT
	}
	ended, stop := make(chan os.Signal, 1), make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGCHLD)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)

	pid := 0
	path, err := exec.LookPath(args[0])
	if err == nil {
		pid, err = syscall.ForkExec(path, args, &syscall.ProcAttr{
			Env: os.Environ(), Files: []uintptr{0, 1, 2, printsFD},
			Sys: &syscall.SysProcAttr{Setpgid: true, Pgid: group, Pdeathsig: syscall.SIGKILL},
		})
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", args[0], err)
		return statusNotExecutable
	}
	os.Stdin.Close()
	os.Stdout.Close()
	go func() {
		_, _ = os.NewFile(lifelineFD, "lifeline").Read(make([]byte, 1)) // any result means the end
		stop <- syscall.SIGTERM
	}()

	for status, ending := 0, false; ; {
		var ws syscall.WaitStatus
		switch child, err := syscall.Wait4(-1, &ws, syscall.WNOHANG|syscall.WALL, nil); {
		case errors.Is(err, syscall.ECHILD):
			return status
		case child == pid:
			pid, status, ending = -1, statusOf(ws), true
		case child == 0:
			if ending {
				killChildren() // their children become ours, for the next round
			}
			select {
			case <-ended:
			case <-stop:
				ending = true
				if pid > 0 {
					_ = unix.Kill(pid, unix.SIGKILL) // also works without /proc
				}
			}
		}
	}
}

func statusOf(ws syscall.WaitStatus) int {
	if ws.Signaled() {
		return statusSignal + int(ws.Signal())
	}
	return ws.ExitStatus()
}

// killChildren kills the children of this process. No other goroutine may wait for them, so that
// their IDs stay reserved.
func killChildren() {
	for _, pid := range numbersIn("/proc") {
		// This call fails unless the process is a child.
		if unix.Waitid(unix.P_PID, pid, nil, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT|unix.WALL, nil) == nil {
			_ = unix.Kill(pid, unix.SIGKILL) // it may have ended
		}
	}
}

// numbersIn returns the names in a folder that are numbers.
func numbersIn(folder string) (numbers []int) {
	entries, _ := os.ReadDir(folder)
	for _, e := range entries {
		if n, err := strconv.Atoi(e.Name()); err == nil {
			numbers = append(numbers, n)
		}
	}
	return numbers
}
