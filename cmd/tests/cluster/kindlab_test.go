package cluster

import (
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/cmd/tests/kinds"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/testutil/testsample"
)

// The places of a job's files.
const (
	onHead = "head"
	shared = "shared"
	inS3   = "s3"
)

const (
	kindWidth, kindHeight = 256, 1024
	kindSamples           = kindWidth * kindHeight * 3
)

var (
	kindPlaces = []string{onHead, shared, inS3}
	kindHosts  = []string{"h1", "h2", "h3"} // the head is the first, and has no rank
)

// kindLab is the cluster of TestAllKinds. It runs one job at a time, so all traffic belongs to that job.
type kindLab struct {
	*harness.Lab
	forwarding sync.Once
}

func newKindLab(t *testing.T) *kindLab {
	l := &kindLab{Lab: harness.NewInstalledLab(t, len(kindHosts))}
	l.AwaitHosts = true // the work and traffic of each rank are counted
	harness.ShareProgram(t, harness.Built(t)+"-codec", l.Exe+"-codec")
	l.Write(l.Shared("noise.ppm"), harness.Image(kindWidth, kindHeight, 3), 0o644)
	if err := os.CopyFS(l.Shared("data"), os.DirFS("../kinds/testdata")); err != nil {
		t.Fatal(err)
	}
	return l
}

// interpreter returns the Python of an input. One that lies under the hosts' own home folders is
// mounted into them.
func (l *kindLab) interpreter(t *testing.T, in kinds.Input) string {
	if in.Python == "" {
		return "/usr/bin/python3"
	}
	python := os.Getenv(in.Python)
	if python == "" {
		testsample.Missing(t, in.Python)
	}
	const uncover = `[ ! -e "$0" ] || exit 0
		mkdir -p /run/home "$0"
		mount -n --move /root /run/home
		mount -n --bind "$0" "/run/home/${0#/root/}"
		mount -n --move /run/home /root`
	for _, host := range kindHosts {
		l.Run(host, "sh", "-ec", uncover, filepath.Dir(filepath.Dir(python)))
	}
	return python
}

// kindJob is a job from one kind of input to one kind of output.
type kindJob struct {
	*harness.Lab
	cluster    *kindLab
	in         kinds.Input
	out        kinds.Output
	inputBytes int

	place      string
	root       string // has the folders in and out
	store      *cloudtest.Store
	env, flags []string

	detoured                   bool // files may pass the head wherever they lie
	sentBefore, receivedBefore int
}

func (j *kindJob) check(err error) {
	j.T.Helper()
	if err != nil {
		j.T.Fatal(err)
	}
}

// newJob makes the files of an input, and returns a job for the head alone.
func (l *kindLab) newJob(t *testing.T, in kinds.Input, out kinds.Output) *kindJob {
	testsample.Need(t, strings.Fields(in.Needs)...)
	python := l.interpreter(t, in)
	j := &kindJob{Lab: l.At(t), cluster: l, in: in, out: out, root: l.Shared("alone"), env: harness.Lenient}
	j.flags = []string{"--no-history", "--report", l.Shared("r.json"), "--python", python}
	j.makeFolders()

	const functions = `write() { "$LAB/halorun" run -n 1 --no-history "$PPM" "$@"; }
		draw() { "$PYTHON" "$LAB/data/draw.py" "$1"; }
		`
	cmd := exec.Command("sh", "-ec", functions+in.Make)
	cmd.Dir = j.root + "/in"
	cmd.Env = append(cmd.Environ(), "LAB="+l.Dir, "PPM="+l.Shared("noise.ppm"), "PYTHON="+python, "ROOT="+harness.Root)
	if said, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", in.Make, err, said)
	}
	j.inputBytes = sizeOf(j.filesIn("in"))
	return j
}

// makeFolders makes the empty folders in and out on the head.
func (j *kindJob) makeFolders() {
	root := j.Path("h1", j.root)
	j.check(os.RemoveAll(root))
	j.check(os.MkdirAll(root+"/in", 0o777))
	j.check(os.MkdirAll(root+"/out", 0o777))
}

// movedTo returns the same job for the other hosts, with a copy of its files in a place.
func (j *kindJob) movedTo(t *testing.T, place string) *kindJob {
	moved := *j
	moved.Lab = j.At(t)
	moved.place = place
	moved.flags = slices.Concat(j.flags, []string{"--host", "h3,h2", "--tile-rows", "16"})
	moved.root = j.Shared("job")
	if place == onHead {
		moved.root = "/tmp/job"
	}
	moved.makeFolders()
	for _, host := range kindHosts {
		moved.check(os.RemoveAll(j.Path(host, "/root/.local/state/halorun"))) // what a failed case has left
	}

	if place == inS3 {
		moved.useS3()
		moved.store.PutFolder("in", j.root+"/in")
	} else {
		moved.check(os.CopyFS(j.Path("h1", moved.root+"/in"), os.DirFS(j.root+"/in")))
	}
	moved.sentBefore, moved.receivedBefore = moved.headTraffic()
	return &moved
}

// useS3 gives the job a folder in MinIO, which each host reaches on its own loopback.
func (j *kindJob) useS3() {
	testsample.Need(j.T, "minio")
	j.store = cloudtest.S3(j.T)
	j.root = j.store.Folder
	// Hosts have no variables to override, and GDAL takes an empty AWS_NO_SIGN_REQUEST for yes.
	keys := slices.DeleteFunc(j.store.Env(), func(variable string) bool { return strings.HasSuffix(variable, "=") })
	j.env = slices.Concat(j.env, keys)
	address := strings.TrimPrefix(j.store.Endpoint, "http://")
	j.cluster.forwarding.Do(func() {
		for _, host := range kindHosts {
			go forward(j.Listen(host, address), address)
		}
	})

	// GDAL opens s3:// itself. All other kinds must work without credentials on the hosts.
	if j.in.Name == "gdal" {
		own := []string{
			"AWS_S3_ENDPOINT=" + address, "AWS_HTTPS=NO", "AWS_VIRTUAL_HOSTING=FALSE",
			// Even without its keys, GDAL must ask no cloud's metadata service.
			"CPL_AWS_AUTODETECT_EC2=NO", "CPL_AWS_EC2_API_ROOT_URL=" + j.store.Endpoint, "CPL_MACHINE_IS_GCE=NO",
		}
		j.env = append(j.env, own...)
		for _, variable := range append(own, keys...) {
			name, _, _ := strings.Cut(variable, "=")
			j.flags = append(j.flags, "-x", name)
		}
	}
}

// results returns the content of all files in the folder out, by name.
func (j *kindJob) results() map[string]string {
	files := make(map[string]string)
	if j.place == inS3 {
		for _, name := range j.store.List("out/") {
			files[name] = string(j.store.Get(name))
		}
		return files
	}
	return j.filesIn("out")
}

// filesIn reads a folder of the job, hidden files included.
func (j *kindJob) filesIn(folder string) map[string]string {
	files := make(map[string]string)
	j.check(fs.WalkDir(os.DirFS(j.Path("h1", j.root)), folder, func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name] = string(j.Read("h1", j.root+"/"+name))
		}
		return err
	}))
	return files
}

func sizeOf(files map[string]string) (bytes int) {
	for _, content := range files {
		bytes += len(content)
	}
	return bytes
}

// forward passes the connections of a listener on to an address.
func forward(from net.Listener, to string) {
	for {
		client, err := from.Accept()
		if err != nil {
			return
		}
		go func() {
			defer client.Close()
			server, err := net.Dial("tcp", to)
			if err != nil {
				return
			}
			go func() {
				defer server.Close()
				_, _ = io.Copy(server, client) // the client sees a broken connection
			}()
			_, _ = io.Copy(client, server)
		}()
	}
}
