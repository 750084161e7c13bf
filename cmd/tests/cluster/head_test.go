package cluster

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"halorun/cmd/tests/harness"
)

// Each host gets only its part of a gzipped volume that lies on the head.
func TestHeadInflatesOnce(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 4)
	const planes, side = 24, 512
	samples := make([]byte, planes*side*side)
	_, _ = rand.NewChaCha8([32]byte{}).Read(samples) // never fails
	header := fmt.Sprintf("{'descr': '|u1', 'fortran_order': False, 'shape': (%d, %d, %[2]d), }", planes, side)
	l.Write(l.Path("h1", "/tmp/in.npy"), fmt.Appendf(nil, "\x93NUMPY\x01\x00\x76\x00%-117s\n%s", header, samples), 0o666)
	l.Must("h1", "convert", "--quiet", "--axes", "zyx", "/tmp/in.npy", "/tmp/in.nii.gz")

	onHosts := []string{"convert", "--quiet", "--overwrite", "--host", "h2,h3,h4", "--report", l.Shared("r.json"), "/tmp/in.nii.gz", "/tmp/got.nii"}
	for _, op := range []string{"invert", "blur:size=3,size-z=3"} {
		l.Must("h1", "convert", "--quiet", "--overwrite", "/tmp/in.nii.gz", "/tmp/want.nii", op)
		l.Must("h1", append(onHosts, op)...)
		if !bytes.Equal(l.Read("h1", "/tmp/got.nii"), l.Read("h1", "/tmp/want.nii")) {
			t.Errorf("%s: the bytes differ", op)
		}
		if sent := l.Report().Head.BytesSent; sent > 5*int64(len(samples))/2 {
			t.Errorf("%s: the head has sent %d bytes for %d samples", op, sent, len(samples))
		}
	}

	// A gzipped partner must not get the inflated content of INPUT.
	l.Must("h1", "convert", "--quiet", "/tmp/in.nii.gz", "/tmp/other.nii.gz", "invert")
	difference := []string{"convert", "--quiet", "--overwrite", "--with", "other=/tmp/other.nii.gz"}
	l.Must("h1", append(difference, "/tmp/in.nii.gz", "/tmp/want.nii", "calc:expr=b1-other")...)
	l.Must("h1", append(difference, "--host", "h2,h3,h4", "/tmp/in.nii.gz", "/tmp/got.nii", "calc:expr=b1-other")...)
	if !bytes.Equal(l.Read("h1", "/tmp/got.nii"), l.Read("h1", "/tmp/want.nii")) {
		t.Error("with a partner, the bytes differ")
	}

	if e := l.HalorunWith([]string{"TMPDIR=/missing"}, "h1", onHosts...); e.Status != 0 {
		t.Errorf("without scratch on the head: %+v", e)
	}

	damaged := l.Read("h1", "/tmp/in.nii.gz")
	damaged[len(damaged)/2]++
	l.Write(l.Path("h1", "/tmp/in.nii.gz"), damaged, 0o666)
	l.Fails(3, "h1", onHosts, "in.nii.gz", "damaged")
}

// The statistics of a folder are the same with hosts, also for damaged images.
func TestStatsOnHosts(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	if err := os.CopyFS(l.Path("h1", "/tmp/in"), os.DirFS(harness.Root+"/job/testdata/matrix")); err != nil {
		t.Fatal(err)
	}
	photo := l.Read("h1", "/tmp/in/rgb.jpg")
	l.Write(l.Path("h1", "/tmp/in/cut.jpg"), photo[:len(photo)-30], 0o666)
	l.Write(l.Path("h1", "/tmp/in/\xff.jpg"), photo, 0o666)

	line := []string{"info", "--stats", "--json", "/tmp/in"}
	want, got := l.Halorun("h1", line...), l.Halorun("h1", append(line, "--host", "h2,h3")...)
	if got.Status != 3 || got.Stdout != want.Stdout {
		t.Errorf("%+v\nwant %+v", got, want)
	}
	if unreachable := l.Halorun("h1", append(line, "--host", "h2", "--ssh", "false")...); unreachable.Status != 4 {
		t.Errorf("without its host: %+v", unreachable)
	}
	l.MustBeClean("h1", "h2", "h3")
}
