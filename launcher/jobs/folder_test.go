package jobs

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/files/filestest"
	"halorun/internal/testutil/testfacts"
)

func TestUnusableFolderIsAnError(t *testing.T) {
	root := t.TempDir() + "/file"
	create(t, root)
	_, err := List(root)
	expectError(t, "List", err, syscall.ENOTDIR)
	expectError(t, "Save", (&Job{ID: jobID}).Save(root), syscall.ENOTDIR)
	expectError(t, "Sweep", Sweep(root), syscall.ENOTDIR)
	expect(t, "the file stays", isThere(root), true)
}

func TestFailedSaveKeepsTheDescription(t *testing.T) {
	p := Place{Root: t.TempDir()}
	must(t, (&Job{ID: jobID}).Save(p.Root))
	expect(t, "failed", (&Job{ID: jobID, Computed: new(math.NaN())}).Save(p.Root) != nil, true)
	expect(t, "jobs", listed(t, p), []string{jobID})
}

func TestOnlyAFolderInTheRootIsAJob(t *testing.T) {
	for _, id := range []string{"", "a/b", ".hidden"} {
		root := t.TempDir()
		must(t, (&Job{ID: id}).Save(root))
		expectError(t, "removing "+id, Remove(root, id), fs.ErrNotExist)
		expect(t, id+" stays", isThere(File(root, id)), true)
	}
}

func TestOversizedDescriptionIsNotReadInPart(t *testing.T) {
	root := t.TempDir()
	create(t, File(root, jobID))
	must(t, os.WriteFile(File(root, jobID), []byte(`{"job": "`+jobID+`"}`+strings.Repeat(" ", maxFile)), 0o600))
	_, err := Load(root, jobID)
	expect(t, "failed", err != nil, true)
}

func TestDescriptionThatOthersMayWriteIsForeign(t *testing.T) {
	root := t.TempDir()
	must(t, (&Job{ID: jobID}).Save(root))
	isForeign := func(mode fs.FileMode) bool {
		must(t, os.Chmod(File(root, jobID), mode))
		j, err := Load(root, jobID)
		must(t, err)
		return j.Foreign
	}
	expect(t, "writable by the group", isForeign(0o620), true)
	expect(t, "writable by all", isForeign(0o602), true)
	expect(t, "readable by all", isForeign(0o644), false)
	if os.Chown(File(root, jobID), os.Geteuid()+1, -1) == nil {
		j, err := Load(root, jobID)
		must(t, err)
		expect(t, "of another user", j.Foreign, true)
	}
}

func TestOpenOperationsAreKept(t *testing.T) {
	j, open := &Job{Ops: []string{"blur", "threshold:128"}}, []string{"blur", "threshold"}
	j.SetOpen(open)
	expect(t, "stored", j.Open, map[int]string{1: "threshold"})
	expect(t, "operations", j.OpenOps(), open)
}

func TestRemoveReportsWhatStays(t *testing.T) {
	p := Place{Root: t.TempDir()}
	must(t, os.MkdirAll(p.Folder(jobID)+"/folder.seg", 0o700))
	expect(t, "failed", p.Remove(t.Context(), jobID) != nil, true)
	expect(t, "the folder stays", isThere(p.Folder(jobID)+"/folder.seg"), true)

	// NFS renames a removed file that is open, and removes it when it is closed.
	create(t, p.Folder("11111111")+"/.nfs0001")
	must(t, p.keeper().remove(t.Context(), "11111111", func(*Job) {
		filestest.Elsewhere(t, p.Root, func() error { return os.RemoveAll(p.Folder("11111111")) })
	}))
}

func TestPruneOnAHostWithoutDescriptions(t *testing.T) {
	p := Place{Root: t.TempDir()}
	stays := map[string]bool{
		"00000001/a.seg": false, "00000002/lock": false, "00000003": true, "pictures/a.seg": true,
		"20240101/a.seg": true, "20240101/photo.raw": true,
	}
	for name := range stays {
		create(t, p.Folder(name))
	}
	must(t, os.Symlink("pictures", p.Folder("00000004")))
	var told []string
	p.Prune(t.Context(), "", time.Now().Add(2*MaxAge), func(line string) { told = append(told, line) })
	expect(t, "only the job with checkpoints is named", testfacts.StateEach(told, "00000001"), true)
	for name, want := range stays {
		expect(t, name+" stays", isThere(p.Folder(name)), want)
	}
}

func TestPruneSparesAJobThatAnotherHostHasResumed(t *testing.T) {
	p, now := Place{Root: t.TempDir()}, time.Now().Add(2*MaxAge)
	segment := p.Folder(jobID) + "/a.seg"
	create(t, segment)
	filestest.Elsewhere(t, segment, func() error { return os.Chtimes(segment, now, now) })
	p.Prune(t.Context(), "", now, func(line string) { t.Error(line) })
	expect(t, "stays", isThere(segment), true)
	expect(t, "an unknown time is old", isOld(0, now), false)
}

func TestOwnFolders(t *testing.T) {
	home, state := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	for variable, want := range map[string]string{state: state, "": home + "/.local/state", "relative": home + "/.local/state"} {
		t.Setenv("XDG_STATE_HOME", variable)
		expect(t, "jobs", HostRoot(), want+"/halorun/jobs")
		expect(t, "receipts", OwnReceipts().Root, want+"/halorun/finished")
	}
}

func TestPruneReceiptsSparesOtherFiles(t *testing.T) {
	p := Place{Root: t.TempDir()}
	create(t, p.Folder("notes"))
	p.PruneReceipts(t.Context(), time.Now().Add(2*MaxAge))
	expect(t, "stays", isThere(p.Folder("notes")), true)
}

func TestLocalDraftsStayUntilUploadsAreAborted(t *testing.T) {
	p := Place{Root: t.TempDir()}
	draft := p.Folder(".a.halorun-" + jobID)
	create(t, draft)
	expectError(t, "without credentials", p.RemoveDrafts(t.Context(), []string{draft, "s3://pictures/a"}), ErrUploadStays)
	expect(t, "the local draft stays", isThere(draft), true)
}

func TestSweepReportsWhyAFileStays(t *testing.T) {
	dir := t.TempDir()
	create(t, dir+"/a.seg", dir+"/probe")
	must(t, os.Chmod(dir, 0o500))
	defer os.Chmod(dir, 0o700)
	want := errors.Unwrap(os.Remove(dir + "/probe")) // nil for a privileged user
	expectError(t, "Sweep", Sweep(dir), want)
}
