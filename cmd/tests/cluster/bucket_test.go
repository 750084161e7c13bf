//go:build services

package cluster

import (
	"bytes"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/testutil/testsample"
)

// bucketLab has two hosts, each with its own rclone mount of a folder in MinIO.
type bucketLab struct {
	*harness.Lab
	store *cloudtest.Store
	mount string
}

func newBucketLab(t *testing.T, cacheMode string) *bucketLab {
	testsample.Need(t, "minio", "rclone", "fusermount3")
	if _, err := os.Stat("/dev/fuse"); err != nil {
		testsample.Skip(t, "no FUSE: ", err)
	}
	l := &bucketLab{Lab: harness.NewInstalledLab(t, 2), store: cloudtest.S3(t), mount: "/tmp/bucket"}
	l.AwaitHosts = true
	for _, name := range []string{"a", "b", "c"} {
		l.store.Put("archive/"+name+".ppm", []byte("original "+name))
	}
	rclone, _ := exec.LookPath("rclone")
	harness.ShareProgram(t, rclone, l.Shared("rclone"))

	// Whoever waits for a mount cannot be killed, so a failed test must not keep one: each ends with its rclone.
	address := strings.TrimPrefix(l.store.Endpoint, "http://")
	for _, host := range []string{"h1", "h2"} {
		go forward(l.Listen(host, address), address)
		l.Run(host, "mkdir", l.mount)
		cmd := l.Command(host, "timeout", "-s", "KILL", "600", l.Shared("rclone"), "mount", "--config", "/dev/null",
			"--vfs-cache-mode", cacheMode, "--vfs-write-back", "1s",
			"--s3-provider", "Minio", "--s3-endpoint", l.store.Endpoint, "--s3-region", cloudtest.Region, "--s3-no-check-bucket",
			"--s3-access-key-id", cloudtest.User, "--s3-secret-access-key", l.store.Secret,
			":s3:"+strings.TrimPrefix(l.store.Folder, "s3://"), l.mount)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go cmd.Wait()
		t.Cleanup(func() {
			_ = l.Command(host, "timeout", "-s", "KILL", "10", "umount", "-n", "--force", "--lazy", l.mount).Run()
		})
		harness.Eventually(t, "rclone mounts the bucket", func() bool {
			return strings.Contains(l.Run(host, "cat", "/proc/self/mountinfo"), "fuse.rclone")
		})
	}

	l.Run("h1", "mkdir", "/tmp/scratch", l.Shared("in"), l.Shared("want"))
	for i, name := range []string{"a", "b", "c"} {
		l.Write(l.Shared("in/"+name+".ppm"), harness.NoisyImage(300, 400, uint64(i)), 0o666)
	}
	return l
}

// convert runs a job on both hosts. The last word of its line is OUTPUT, within a folder.
func (l *bucketLab) convert(folder, line string) harness.Ended {
	words := strings.Fields(strings.ReplaceAll(line, "IN", l.Shared("in")))
	words[len(words)-1] = folder + "/" + words[len(words)-1]
	args := slices.Concat([]string{"convert", "--no-history", "--host", "h1:2,h2:2"}, words, []string{"invert"})
	return l.HalorunWith(append([]string{"TMPDIR=/tmp/scratch"}, harness.Lenient...), "h1", args...)
}

// mustEqualDisk runs a job to a disk and to the mount. The bucket must then get the disk's files.
func (l *bucketLab) mustEqualDisk(line string) {
	l.T.Helper()
	for _, folder := range []string{l.Shared("want"), l.mount} {
		if e := l.convert(folder, line); e.Status != 0 {
			l.T.Fatalf("%s, to %s: %+v", line, folder, e)
		}
	}

	want := l.Shared("want")
	err := filepath.WalkDir(want, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() || strings.HasPrefix(e.Name(), ".halorun-update") {
			return err
		}
		name := strings.TrimPrefix(path, want+"/")
		content, err := os.ReadFile(path)
		harness.Eventually(l.T, "the bucket has the right "+name, func() bool {
			return slices.Contains(l.store.List(name), name) && bytes.Equal(l.store.Get(name), content)
		})
		return err
	})
	if err != nil {
		l.T.Fatal(err)
	}
	l.Run("h1", "find", want, "-mindepth", "1", "-delete")
}

func TestMountedBucket(t *testing.T) {
	for _, cacheMode := range []string{"off", "writes"} {
		t.Run(cacheMode, func(t *testing.T) {
			t.Parallel()
			l := newBucketLab(t, cacheMode)
			for _, line := range []string{
				"IN/a.ppm in-place.ppm", "IN/a.ppm segments.png", "--compression deflate IN/a.ppm pieces.tif", "IN/a.ppm chunks.zarr",
				"IN/a.ppm tiles.dzi", "--overwrite IN/b.ppm chunks.zarr", "--overwrite IN/b.ppm tiles.dzi",
				"--block 16 IN/a.ppm many.zarr", // rclone still uploads some chunks when the job ends
				"--format tiff --compression none --split-pixels 1000 IN/ large/",
			} {
				l.mustEqualDisk(line)
			}
			l.keepsOriginals()
			l.resumes()
			l.updates(cacheMode == "writes")

			e := l.convert(l.Shared("want"), fmt.Sprintf("--checkpoint-dir %s/jobs IN/a.ppm warned.png", l.mount))
			if !strings.Contains(e.Stderr, "s3://") {
				t.Errorf("checkpoints on the mount get no warning: %+v", e)
			}
			if left := l.Run("h1", "find", "/tmp/scratch", "-name", "*.halorun-*"); left != "" {
				t.Errorf("drafts stay: %s", left)
			}
		})
	}
}

// keepsOriginals replaces the files of a folder, which the head has cached as missing while their backups are made.
func (l *bucketLab) keepsOriginals() {
	l.mustEqualDisk("IN/ archive/")
	if backup := l.store.Get("archive/b.ppm~"); string(backup) != "original b" {
		l.T.Errorf("the backup has %.20q", backup)
	}
}

func (l *bucketLab) resumes() {
	const line = "--resume --checkpoint all --tile-rows 16 IN/b.ppm resumed.ppm"
	if e := l.convert(l.mount, "--on-failure shrink --inject kill:at=rename "+line); e.Status == 0 {
		l.T.Fatalf("the job was not killed: %+v", e)
	}
	harness.Eventually(l.T, "its ranks end", func() bool { return len(l.Ranks("h1", "h2")) == 0 })
	l.mustEqualDisk(line)
}

// updates expects a refusal before any work, unless the mount can hold a journal.
func (l *bucketLab) updates(holdsJournal bool) {
	const line = "--update IN/ updated/"
	if holdsJournal {
		l.mustEqualDisk(line)
		l.Write(l.Shared("in/c.ppm"), harness.NoisyImage(200, 100, 7), 0o666)
		l.mustEqualDisk(line)
		return
	}
	e := l.convert(l.mount, line)
	if e.Status == 0 || !strings.Contains(e.Stderr, "--vfs-cache-mode") || l.store.List("updated") != nil {
		l.T.Errorf("%+v; the bucket has %v", e, l.store.List("updated"))
	}
}
