package links

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
)

// One fact of the last file changes. A copy would have another inode and time of change, too.
func TestEachFactOfAFileCounts(t *testing.T) {
	t.Parallel()
	const last = onDisk + "0.9"
	for fact, c := range map[string]struct {
		edit   func(*entry)
		isHere bool
		check  error
	}{
		"nothing":        {func(*entry) {}, true, nil},
		"name":           {func(e *entry) { e.Name = onDisk + "1.9" }, false, ErrChanged},
		"size":           {func(e *entry) { e.Size++ }, false, ErrChanged},
		"time":           {func(e *entry) { e.ModTime-- }, false, ErrChanged},
		"inode":          {func(e *entry) { e.Inode += 1000 }, false, nil},
		"time of change": {func(e *entry) { e.ChangeTime-- }, false, nil},
	} {
		v := zarrInventory(onDisk, leastFingerprints)
		s := v.survey(t, onDisk+".zarray")
		name := last
		v.change(last, func(e *entry) { c.edit(e); name = e.Name })
		if err := onRank(t, s).Check(t.Context(), v); !errors.Is(err, c.check) {
			t.Errorf("%s: Check returns %v, want %v", fact, err, c.check)
		}
		if got := onRank(t, s).IsHere(t.Context(), v); got != c.isHere {
			t.Errorf("%s: IsHere is %v", fact, got)
		}

		s.ShareFingerprints()
		if !s.IsHere(t.Context(), v) {
			t.Fatalf("%s: the file is in the sample", fact)
		}
		if err := openError(t, s, v, name); (err == nil) != c.isHere || errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: opening the file after a sample: %v", fact, err)
		}
		if n := v.open.Load(); n != 0 {
			t.Errorf("%s: %d files stay open", fact, n)
		}
	}
}

func TestObjectsAreKnownByTheirTags(t *testing.T) {
	t.Parallel()
	for fact, c := range map[string]struct {
		edit func(*entry)
		want error
	}{
		"time": {func(e *entry) { e.ModTime++ }, nil},
		"tag":  {func(e *entry) { e.Tag = "2" }, ErrChanged},
		"size": {func(e *entry) { e.Size++ }, ErrChanged},
		"name": {func(e *entry) { e.Name += "0" }, ErrChanged},
	} {
		v := zarrInventory(inBucket, 3)
		s := v.survey(t, inBucket+".zarray")
		v.change(inBucket+"0.2", c.edit)
		if err := s.Check(t.Context(), v); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", fact, err, c.want)
		}
	}
}

// Fresh hosts may give their own files the same inodes and times.
func TestFilesOnOtherDisksAreNotHere(t *testing.T) {
	t.Parallel()
	const ownDisk, otherDisk, sameDisk, shared, mounted = 1<<60 + 1, 1<<60 + 2, 1<<60 + 3, 1<<60 + 4, 1<<60 + 5
	for device, id := range map[uint64]uint64{ownDisk: 7, otherDisk: 8, sameDisk: 7, shared: 0, mounted: 0} {
		volumes.Store(device, id)
	}
	for name, c := range map[string]struct {
		onHead, onHost uint64
		boot           string
		want           bool
	}{
		"the head":                   {ownDisk, ownDisk, "head", true},
		"another device of the head": {ownDisk, sameDisk, "head", false},
		"a disk of another host":     {ownDisk, otherDisk, "host", false},
		"a disk that both have":      {ownDisk, sameDisk, "host", true},
		"a mount of the head's disk": {ownDisk, mounted, "host", true},
		"the disk that head mounts":  {shared, otherDisk, "host", true},
	} {
		v := zarrInventory(onDisk, 2)
		v.changeAll(func(e *entry) { e.Device = c.onHead })
		s := v.survey(t, onDisk+".zarray")
		v.changeAll(func(e *entry) { e.Device, e.Boot = c.onHost, c.boot })
		if got := onRank(t, s).IsHere(t.Context(), v); got != c.want {
			t.Errorf("%s: IsHere is %v", name, got)
		}
	}
}

func TestWhichSetsShareFingerprints(t *testing.T) {
	t.Parallel()
	mixed, plain := zarrInventory(onDisk, leastFingerprints), new(inventory)
	mixed.put(inBucket+"0.0", "chunk")
	var behind []string
	for i := range leastFingerprints {
		behind = append(behind, fmt.Sprint(onDisk, i))
		plain.put(behind[i], "content")
	}
	for name, s := range map[string]*Set{
		"few chunks":      zarrInventory(onDisk, leastFingerprints-2).survey(t, onDisk+".zarray"),
		"with an address": mixed.survey(t, onDisk+".zarray", inBucket+"0.0"),
		"no chunks":       plain.survey(t, behind[0], behind[1:]...),
	} {
		s.ShareFingerprints()
		if s.Fingerprints != nil {
			t.Errorf("%s: it has fingerprints", name)
		}
	}
}

func TestASampleCoversTheWholeList(t *testing.T) {
	t.Parallel()
	v := zarrInventory(onDisk, leastFingerprints)
	v.put(onDisk+"labels/.zattrs", "{}")
	v.change(onDisk+".zarray", func(e *entry) { e.Name = onDisk + "0/.zarray" })
	v.put(onDisk+".zattrs", `{"multiscales": [{"datasets": [{"path": "0"}]}]}`)
	s := v.survey(t, onDisk+".zattrs")
	s.ShareFingerprints()
	trusting := onRank(t, s)
	if !trusting.IsHere(t.Context(), v) {
		t.Fatal("the very files are not here")
	}
	if err := openError(t, trusting, v, onDisk+"labels/.zattrs"); err != nil {
		t.Errorf("a file that the survey leaves out: %v", err)
	}

	for _, name := range v.names()[leastFingerprints*3/4:] {
		v.change(name, func(e *entry) { e.Inode += 1000 })
	}
	if onRank(t, s).IsHere(t.Context(), v) {
		t.Error("the last quarter consists of copies, and the sample passes")
	}
	if !trusting.IsHere(t.Context(), v) {
		t.Error("a process changes its verdict within a job")
	}
}

// The file was replaced, opened and restored, so all files pass the comparison with the survey.
func TestARestoredFileIsNotRead(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		folder string
		opened func(*storage.Info)
		want   error
	}{
		"only touched":       {onDisk, func(f *storage.Info) { f.ChangeTime++ }, nil},
		"another size":       {onDisk, func(f *storage.Info) { f.ChangeTime++; f.Size++ }, storage.ErrUnseen},
		"another time":       {onDisk, func(f *storage.Info) { f.ChangeTime++; f.ModTime-- }, storage.ErrUnseen},
		"uploaded again":     {inBucket, func(f *storage.Info) { f.ModTime++ }, nil},
		"with other content": {inBucket, func(f *storage.Info) { f.ModTime++; f.Tag = "2" }, storage.ErrUnseen},
	} {
		v := zarrInventory(c.folder, 3)
		s := v.survey(t, c.folder+".zarray")
		v.change(c.folder+"0.1", func(e *entry) {
			e.opened = new(e.Info)
			c.opened(e.opened)
		})
		if err := openError(t, s, v, c.folder+"0.1"); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestAHarmlessChangeExcusesNoLaterOne(t *testing.T) {
	t.Parallel()
	for folder, c := range map[string]struct{ touch, rewrite func(*entry) }{
		onDisk:   {func(e *entry) { e.ChangeTime++ }, func(e *entry) { e.ChangeTime++; e.ModTime-- }},
		inBucket: {func(e *entry) { e.ModTime++ }, func(e *entry) { e.ModTime++; e.Tag = "2" }},
	} {
		v := zarrInventory(folder, 3)
		s := v.survey(t, folder+".zarray")
		v.listings.Store(0)
		must(t, openError(t, s, v, folder+"0.0"))
		if n := v.listings.Load(); n != 0 {
			t.Errorf("%s: %d listings for an untouched file", folder, n)
		}

		v.changeAll(c.touch)
		must(t, errors.Join(openError(t, s, v, folder+"0.0"), openError(t, s, v, folder+"0.1")))
		if n := v.listings.Load(); n != 1 {
			t.Errorf("%s: %d listings for files that were touched together", folder, n)
		}

		v.change(folder+"0.2", c.rewrite)
		for range 2 {
			if err := openError(t, s, v, folder+"0.2"); !errors.Is(err, ErrChanged) {
				t.Errorf("%s: %v", folder, err)
			}
		}
	}
}

func TestAgeOfUnlistedObjects(t *testing.T) {
	t.Parallel()
	const elsewhere = "https://other.invalid/0.0"
	for name, c := range map[string]struct {
		folder, file string
		after        time.Duration // the job's start
		rootIsNew    bool
		want         error
	}{
		"within the slack":         {inBucket, inBucket + "0.0", clockSlack, false, nil},
		"after it":                 {inBucket, inBucket + "0.0", clockSlack + 1, false, ErrChanged},
		"a store's times are true": {inBucket, inBucket + "0.0", time.Hour, true, ErrChanged},
		"on the web":               {onWeb, onWeb + "0.0", time.Hour, false, ErrChanged},
		"where all files seem new": {onWeb, onWeb + "0.0", time.Hour, true, nil},
		"on a server without root": {onWeb, elsewhere, time.Hour, false, nil},
	} {
		v := zarrInventory(c.folder, 1)
		v.put(c.file, "chunk")
		s, err := DescribeFiles(t.Context(), v, c.folder+".zarray", c.file)
		must(t, err)
		modify := func(e *entry) { e.ModTime = s.Began + int64(c.after) }
		v.change(c.file, modify)
		if c.rootIsNew {
			v.change(s.Root, modify)
		}
		for range 2 {
			if err := openError(t, s, v, c.file); !errors.Is(err, c.want) {
				t.Errorf("%s: %v, want %v", name, err, c.want)
			}
			v.fail("describe "+s.Root, fs.ErrPermission) // the first answer about the root holds
		}
	}
}

// The sources of a mosaic on the web are known by their tags, whatever their times say.
func TestSourcesOnTheWeb(t *testing.T) {
	t.Parallel()
	v := new(inventory)
	v.put(onWeb+"m.vrt", string(mosaicOf(func(int, int) string { return "a.pgm" })))
	v.put(onWeb+"a.pgm", "pixels")
	s := v.survey(t, onWeb+"m.vrt")
	v.change(onWeb+"a.pgm", func(e *entry) { e.ModTime++ })
	v.fail("describe "+onWeb+"a.pgm", errors.New("a needless request"))
	must(t, openError(t, s, v, onWeb+"a.pgm"))

	v.fail("open "+onWeb+"a.pgm", fs.ErrPermission) // some servers say so of missing files
	if err := openError(t, s, v, onWeb+"a.pgm"); !errors.Is(err, storage.ErrUnseen) || !testfacts.States(err, "a.pgm") {
		t.Errorf("a source that has vanished: %v", err)
	}
}

func TestCancellingEndsTheWaitForAFile(t *testing.T) {
	patience = time.Minute
	defer func() { patience = 0 }()
	v := zarrInventory(onDisk, 1)
	s := v.survey(t, onDisk+".zarray")
	v.remove(onDisk + "0.0")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (pinned{s, v}).Open(ctx, onDisk+"0.0"); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestChangeNamesWhatDiffers(t *testing.T) {
	t.Parallel()
	v := zarrInventory(onDisk, 16)
	s := v.survey(t, onDisk+".zarray")
	v.put(onDisk+"1.0", "as old as the others")
	if err := s.Check(t.Context(), v); !testfacts.States(err, "17", "18") {
		t.Errorf("one more file: %v", err)
	}
	v.change(onDisk+"0.7", func(e *entry) { e.ModTime++ })
	if err := s.Check(t.Context(), v); !testfacts.States(err, onDisk+"0.7") {
		t.Errorf("a newer file: %v", err)
	}
}
