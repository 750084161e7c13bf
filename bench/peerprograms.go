package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"halorun/internal/platform"
)

// programs finds the installed programs, and plans their commands.
func (r *peersRun) programs(ctx context.Context) error {
	j := r.job
	if err := j.writePythonPeers(r.dir); err != nil {
		return err
	}
	ops := j.chain.Strings()
	if len(strings.Join(ops, " ")) > 64<<10 {
		// the text of a large kernel may exceed the limit for an argument; the name of its file
		// does not
		ops = r.Ops
	}
	output := func(program string) string { return "out-" + program + "." + j.extension() }
	// never fails here, since INPUT was found; relative names of kernel files need it
	here, _ := platform.Abs(".")
	args := []string{"halorun", "convert"}
	if !r.Decides {
		args = append(args, "-n", strconv.Itoa(r.Ranks))
	}
	if j.format == "tiff" {
		args = append(args, "--compression", "none") // as the peers write it
	}
	args = append(args, "--quiet", "--quality", strconv.Itoa(peerQuality), filepath.Join(r.dir, j.input), filepath.Join(r.dir, output("halorun")))
	r.peers = []*peer{{Program: "Halorun", Version: r.Version, State: Measured,
		commands: [][]string{append(args, ops...)}, paths: []string{r.Halorun}, output: output("halorun"), cwd: here}}

	r.vips(ctx, output)
	gm := r.peer("GraphicsMagick", output("gm"))
	if path := gm.find("graphicsmagick", "gm"); path != "" {
		gm.Version = r.version(ctx, path, "version")
		p, err := j.planGM(gm.output)
		gm.take(p, err)
		gm.run(r, path)
	}
	r.python(ctx, output)
	return nil
}

func (r *peersRun) peer(program, output string) *peer {
	p := &peer{Program: program, State: Measured, output: output, cwd: r.dir}
	r.peers = append(r.peers, p)
	return p
}

// vips plans libvips in one process, or the program vips if no Python can load the library.
func (r *peersRun) vips(ctx context.Context, output func(string) string) {
	python, version, _ := r.pythonThat(ctx, `import ctypes
v = ctypes.CDLL("libvips.so.42")
print(v.vips_version(0), v.vips_version(1), v.vips_version(2), sep=".")`)
	one := func(name, file string, canny ...string) {
		p := r.peer(name, output(file))
		steps, err := forVips(r.job.calls, canny...)
		if python != "" {
			p.Version = version
			p.take(steps.pipeline(r.job, python, p.output), err)
			p.run(r, python)
			return
		}
		path := p.find("libvips-tools", "vips")
		if path == "" {
			return
		}
		p.Version = r.version(ctx, path, "--version")
		p.take(steps.processes(r.job, p.output), err)
		p.run(r, path)
	}
	one("libvips", "vips")
	if slices.ContainsFunc(r.job.calls, func(c peerCall) bool { return c.Def.Name == "edges" }) {
		one("libvips, whole numbers", "vips2", "--precision", "integer")
	}
	if len(r.job.calls) == 1 && r.job.calls[0].Def.Name == "thumbnail" {
		p := r.peer("vipsthumbnail", output("vipsthumbnail"))
		if path := p.find("libvips-tools", "vipsthumbnail"); path != "" {
			p.Version = r.version(ctx, path, "--vips-version")
			p.take(r.job.thumbnailer(p.output))
			p.run(r, path)
		}
	}
}

func (r *peersRun) python(ctx context.Context, output func(string) string) {
	cv := r.peer("OpenCV", output("opencv"))
	mpi := r.peer("mpi4py + OpenCV", output("mpi4py"))
	python, version, err := r.pythonWith(ctx, "cv2")
	if err != nil {
		cv.State, cv.Reason = Failed, err.Error()
		mpi.State, mpi.Reason = Failed, err.Error()
		return
	}
	if python == "" {
		cv.absent("python3-opencv")
		mpi.absent("python3-opencv python3-mpi4py openmpi-bin")
		return
	}
	cv.Version = version
	p, err := r.job.planOpenCV(python, cv.output)
	cv.take(p, err)
	cv.run(r, python)

	both, versions, err := r.pythonWith(ctx, "mpi4py", "cv2")
	if err != nil {
		mpi.State, mpi.Reason = Failed, err.Error()
		return
	}
	mpirun := ""
	for _, name := range []string{"mpirun.openmpi", "mpirun", "mpiexec"} {
		if mpirun == "" {
			mpirun, _ = exec.LookPath(name)
		}
	}
	switch {
	case both == "" && mpirun == "":
		mpi.absent("python3-mpi4py openmpi-bin")
		return
	case both == "":
		mpi.absent("python3-mpi4py")
		return
	case mpirun == "":
		mpi.absent("openmpi-bin")
		return
	}
	said, _ := r.ask(ctx, mpirun, "--version")
	which, command := "another MPI", []string{filepath.Base(mpirun), "-np", strconv.Itoa(r.Ranks)}
	if strings.Contains(said, "Open MPI") || strings.Contains(said, "OpenRTE") {
		which = "Open MPI " + firstVersion(said)
		command = append(command, "--oversubscribe")
	}
	mpi.Version = strings.Replace(versions, " ", ", OpenCV ", 1) + ", " + which
	p, err = r.job.planMPI(both, command, mpi.output)
	mpi.take(p, err)
	mpi.run(r, mpirun)
}

// find returns the path of a peer's program. If the program is missing, find marks the peer as
// absent and returns "".
func (p *peer) find(pkg, name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		p.absent(pkg)
		return ""
	}
	return path
}

func (p *peer) absent(packages string) {
	p.State, p.Reason = Absent, "not installed here: apt-get install "+packages
}

// take sets the peer's plan, or marks the peer as unable.
func (p *peer) take(how plan, err error) {
	p.plan = how
	lacks := (needs{})
	if err != nil {
		p.State, p.Reason, p.plan = Unable, err.Error(), plan{}
		if errors.As(err, &lacks) {
			p.Reason = lacks.Error()
		}
	}
}

// run sets the path of the commands' program, and writes the files that they read.
func (p *peer) run(r *peersRun, path string) {
	for range p.commands {
		p.paths = append(p.paths, path)
	}
	for name, text := range p.files {
		if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o644); err != nil && p.State == Measured {
			p.State, p.Reason = Failed, err.Error()
		}
	}
}

// version returns the version that a program prints.
func (r *peersRun) version(ctx context.Context, path, how string) string {
	said, _ := r.ask(ctx, path, how)
	return firstVersion(said)
}

// firstVersion returns the first number with a point in a text, such as 8.14.1 in vips-8.14.1.
func firstVersion(text string) string {
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return (r < '0' || r > '9') && r != '.' }) {
		if word = strings.Trim(word, "."); strings.Contains(word, ".") {
			return word
		}
	}
	return "unknown"
}

// pythonWith returns the first python3 in PATH that has the modules, and their versions. The error
// means that an interpreter did not answer.
func (r *peersRun) pythonWith(ctx context.Context, modules ...string) (path, versions string, err error) {
	return r.pythonThat(ctx, "import "+strings.Join(modules, ", ")+"\nprint("+strings.Join(modules, ".__version__, ")+".__version__)")
}

// pythonThat returns the first python3 in PATH that can run the program, and the program's output.
// Scripts that only start an interpreter, such as pyenv's, are passed over for the interpreter.
func (r *peersRun) pythonThat(ctx context.Context, program string) (path, output string, err error) {
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		path, err := exec.LookPath(filepath.Join(dir, "python3"))
		if err != nil || !filepath.IsAbs(path) {
			continue
		}
		said, err := r.ask(ctx, path, "-c", "import sys\nprint(sys.executable)\n"+program)
		if errors.Is(err, context.DeadlineExceeded) {
			return "", "", fmt.Errorf("%s did not list its modules within %v", path, askTime)
		}
		if err == nil {
			interpreter, output, _ := strings.Cut(said, "\n")
			return interpreter, strings.TrimSpace(output), nil
		}
	}
	return "", "", nil
}

// ask returns a program's output. If that takes longer than askTime, ask kills the program and its
// children.
func (r *peersRun) ask(ctx context.Context, path string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, args...)
	cmd.Dir = r.dir // Python would import modules from the user's working directory
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	return string(out), cmp.Or(ctx.Err(), err)
}

// askTime limits the time for printing a version; starting Python from a slow disk takes long.
const askTime = time.Minute
