package grow

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"halorun/internal/platform"
	"halorun/internal/secret"
)

// WatcherName is the first argument with which this program must call Watch.
const WatcherName = "__machines"

// watcher is a process that outlives the launcher. It shares the account's lock, so that it cannot
// delete the machines of the next job. The methods of nil do nothing.
type watcher struct {
	cmd  *exec.Cmd
	pipe io.Writer
}

func startWatcher(a *account) (*watcher, error) {
	cmd := exec.Command(platform.Self, WatcherName, a.base, a.script.Path, a.script.Dir, a.script.Timeout.String())
	cmd.Args = append(cmd.Args, a.succession...)
	cmd.Args[0], cmd.Stderr, cmd.ExtraFiles = os.Args[0], os.Stderr, []*os.File{a.lock}
	cmd.Env = secret.CommandEnviron()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	pipe, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return nil, err
	}
	return &watcher{cmd, pipe}, nil
}

// tell names the process group of the running call, or 0.
func (w *watcher) tell(group int) {
	if w != nil {
		fmt.Fprintln(w.pipe, group) // if the watcher was killed, the note remains
	}
}

func (w *watcher) dismiss() {
	if w != nil {
		_ = w.cmd.Process.Kill()
		_ = w.cmd.Wait()
	}
}

// Watch waits until the launcher has died, and gives back its machines. args follow WatcherName.
// inherited returns Config.Inherited for a Config.Succession.
func Watch(args []string, inherited func(succession []string) func() (bool, error)) error {
	if len(args) < 4 {
		return errors.New(WatcherName + " is for halorun's own use")
	}
	timeout, err := time.ParseDuration(args[3])
	if err != nil {
		return err
	}
	// Service managers and schedulers signal all processes of a job.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT)
	const lock = 3
	syscall.CloseOnExec(lock)
	group := 0
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		group, _ = strconv.Atoi(lines.Text())
	}
	if group > 1 && !awaitGroup(group, finishTime) { // it could create machines after the final call
		endGroup(group)
	}
	a := account{base: args[0], script: Script{args[1], args[2], timeout}, inherited: inherited(args[4:])}
	return a.release()
}
