package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/lease"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/launcher/jobs"
	"halorun/ranks"
	"halorun/ranks/checkpoint"
)

// resumption is what option resume makes of an earlier job.
type resumption string

const (
	continued       resumption = "continued"
	passedOver      resumption = "kept, and a new one begun"
	restarted       resumption = "removed, and a new one begun"
	refusedInput    resumption = "refused because of an input"
	refusedSettings resumption = "refused because of settings"
	refusedRequest  resumption = "refused because of the request"
)

// resume attempts to resume a job whose only draft is given, and says what has become of it.
func (s *imageSite) resume(id, draft string) (resumption, error) {
	s.Checkpoint.Resume = true
	found := false
	report, err := s.attempt(func(ctx context.Context, j *imageJob) error {
		found = j.img.job.Checkpoint.Resume && j.out.Path == draft
		return failHalfDone(ctx, j)
	})

	_, missing := os.Stat(draft)
	switch {
	case err == errHalfDone && found && report.Job == id:
		return continued, nil
	case err == errHalfDone && !found && missing == nil && report.Job != id:
		return passedOver, nil
	case err == errHalfDone && !found && missing != nil:
		return restarted, nil
	case missing != nil:
		return "lost", err
	case isA[*Changed](err):
		return refusedSettings, err
	case Status(err) == StatusInput:
		return refusedInput, err
	case Status(err) == StatusOptions:
		return refusedRequest, err
	}
	return "failed", err
}

// withLargeInput makes INPUT too large for a full checksum by default. The file is sparse.
func withLargeInput(s *imageSite) {
	const width, height = 1 << 13, smallInput>>13 + 1
	header := fmt.Sprintf("P5\n%d %d\n255\n", width, height)
	s.write("in.pgm", header)
	s.keepingDate("in.pgm", func(f *os.File) error { return f.Truncate(int64(len(header)) + width*height) })
	s.Output = s.path("out.png")
}

// Each change is one that only a single check can notice. No refusal loses the earlier job.
func TestResumeNoticesEachChange(t *testing.T) {
	recorded := func(change func(*jobs.Job)) siteChange { return func(s *imageSite) { s.editJob(change) } }
	olderCompressor := recorded(func(j *jobs.Job) { delete(j.Revisions, "compression") })
	named := func(s *imageSite) { s.Checkpoint.ID = s.jobs()[0].ID }
	sampled := func(s *imageSite) { s.Checkpoint.Full = false }
	otherInput := func(s *imageSite) { s.Input = s.write("copy.pgm", rampPGM(4)) }
	otherOps := func(s *imageSite) { s.Ops = []string{"blur"} }
	fullZarr, fullZarrPartner := withAll(withZarrInput, withFullChecksums), withAll(withZarrPartner, withFullChecksums)

	for name, c := range map[string]struct {
		before, change siteChange
		want           resumption
	}{
		"nothing":        {nil, nil, continued},
		"nothing, by ID": {nil, named, continued},
		"the version":    {nil, recorded(func(j *jobs.Job) { j.Version = "0.1" }), continued},
		"the revisions":  {nil, recorded(func(j *jobs.Job) { j.Revisions["checkpoints"]++ }), restarted},

		"the compressor of a PNG":  {withOutput("out.png"), olderCompressor, restarted},
		"the compressor of a JPEG": {withOutput("out.jpg"), olderCompressor, continued},
		"the compressor of a Zarr": {withOutput("out.zarr"), olderCompressor, continued},

		"the size":                   {nil, recorded(func(j *jobs.Job) { j.Size++ }), refusedInput},
		"the date":                   {nil, touching("in.pgm"), refusedInput},
		"a byte outside the sample":  {withUnsampledInput, flippingUnsampled("in.pgm"), refusedInput},
		"the sample of a large file": {withLargeInput, flipping("in.pgm", 100), refusedInput},

		"an object":             {withInputInStore, writingObject("in.pgm", rampPGM(4)+"\n"), refusedInput},
		"a byte of an object":   {withInputInStore, writingObject("in.pgm", "P5\n4 4\n255\nabcdefghijklmnop"), refusedInput},
		"the date of an object": {withInputInStore, recorded(func(j *jobs.Job) { j.ModTime = siteDate }), continued},

		"no chunk":                     {fullZarr, nil, continued},
		"the date of the last chunk":   {withZarrInput, touching("in.zarr/1.0"), refusedInput},
		"the size of the last chunk":   {withZarrInput, growing("in.zarr/1.0"), refusedInput},
		"the number of chunks":         {withZarrInput, removing("in.zarr/1.0"), refusedInput},
		"the last byte of the chunks":  {fullZarr, flipping("in.zarr/1.0", 7), refusedInput},
		"from samples to full sums":    {withZarrInput, withFullChecksums, continued},
		"from full sums to samples":    {fullZarr, sampled, continued},
		"no partner":                   {withPartner, nil, continued},
		"the date of a partner":        {withPartner, touching("p.pgm"), refusedInput},
		"the sample of a partner":      {withPartner, recorded(func(j *jobs.Job) { j.With[0].Sample[0]++ }), refusedInput},
		"a partner outside the sample": {withUnsampledPartner, flippingUnsampled("p.pgm"), refusedInput},
		"the record of partners":       {withPartner, recorded(func(j *jobs.Job) { j.With = nil }), refusedRequest},

		"the date of a partner's chunk": {withZarrPartner, touching("p.zarr/1.0"), refusedInput},
		"a byte of a partner's chunk":   {fullZarrPartner, flipping("p.zarr/1.0", 7), refusedInput},
		"to full sums of a partner":     {withZarrPartner, withFullChecksums, continued},
		"to samples of a partner":       {fullZarrPartner, sampled, continued},
		"the name of a partner":         {withPartner, func(s *imageSite) { s.pair(s.write("q.pgm", rampPGM(4))) }, refusedSettings},
		"the nodata of a partner":       {withPartner, func(s *imageSite) { s.Read.With[0].Nodata = "3" }, refusedSettings},
		"a setting":                     {withOutput("out.jpg"), func(s *imageSite) { s.Quality = 50 }, refusedSettings},

		"the name of INPUT":         {nil, otherInput, passedOver},
		"the name of OUTPUT":        {nil, withOutput("other.pgm"), passedOver},
		"the operations":            {nil, otherOps, passedOver},
		"the kind of job":           {nil, recorded(func(j *jobs.Job) { j.Index = true }), passedOver},
		"no sent file":              {withSentFile, nil, continued},
		"a sent file":               {withSentFile, writing("model.txt", "two"), passedOver},
		"the name of INPUT, by ID":  {nil, withAll(named, otherInput), refusedRequest},
		"the name of OUTPUT, by ID": {nil, withAll(named, withOutput("other.pgm")), refusedRequest},
		"the operations, by ID":     {nil, withAll(named, otherOps), refusedRequest},
		"a sent file, by ID":        {withSentFile, withAll(named, writing("model.txt", "two")), refusedRequest},
		"an unknown ID":             {nil, func(s *imageSite) { s.Checkpoint.ID = "00000000" }, refusedRequest},
		"a path as the ID":          {nil, func(s *imageSite) { s.Checkpoint.ID = "../jobs" }, refusedRequest},
		"to a stream":               {nil, func(s *imageSite) { s.Output, s.Format = "-", "png" }, refusedRequest},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImageSite(t)
			s.apply(c.before)
			id := s.leaveHalfDone()
			draft := s.jobs()[0].Remove[0]

			s.apply(c.change)
			got, err := s.resume(id, draft)
			if got != c.want {
				t.Errorf("the job was %s (%v); want %s", got, err, c.want)
			}
			if c.want != restarted && !s.hasJob(id) {
				t.Error("the job is gone")
			}
			if got == refusedInput && !testfacts.States(err, id, s.Checkpoint.Root) {
				t.Errorf("the error does not name the job: %v", err)
			}
		})
	}
}

func TestResumeWarnsIfItCannotVerifyAllOfInput(t *testing.T) {
	for name, c := range map[string]struct {
		before   siteChange
		full     bool
		warnings int
	}{
		"the job has samples":    {withZarrInput, true, 1},
		"samples are enough":     {withZarrInput, false, 0},
		"the job has a checksum": {nil, true, 0},
		"the store has a tag":    {withInputInStore, true, 0},
	} {
		s := newImageSite(t)
		s.apply(c.before)
		id := s.leaveHalfDone()
		s.Checkpoint.Resume, s.Checkpoint.Full = true, c.full
		s.leaveHalfDone()
		if got := s.told.count("WARN", id); got != c.warnings {
			t.Errorf("%s: %d warnings", name, got)
		}
	}
}

func TestResumeChoosesTheJobWithItsSettings(t *testing.T) {
	s := newImageSite(t)
	s.Output = s.path("out.jpg")
	ids := make(map[int]string)
	for _, s.Quality = range []int{50, 60} {
		ids[s.Quality] = s.leaveHalfDone()
	}

	s.Checkpoint.Resume = true
	for quality, id := range ids {
		s.Quality = quality
		if got := s.leaveHalfDone(); got != id {
			t.Errorf("quality %d continues job %s; want %s", quality, got, id)
		}
	}
}

// A new job names an earlier one only if that differs in nothing but its code or its sent files.
func TestResumeSaysWhichFileHasChanged(t *testing.T) {
	s := newImageSite(t)
	withSentFile(s)
	id := s.leaveHalfDone()
	s.write("model.txt", "two")
	s.Checkpoint.Resume = true
	original := s.Request

	for _, change := range []siteChange{withOutput("other.pgm"), func(s *imageSite) { s.Ops = []string{"blur"} }, nil} {
		if s.told.count(id) > 0 {
			t.Error("another job has named the earlier one")
		}
		s.Request = original
		s.apply(change)
		s.leaveHalfDone()
	}
	if s.told.count("WARN", id, "model.txt") != 1 {
		t.Error("the changed file is not named")
	}

	chain := func() []string {
		return normalised([]string{"python:file=" + s.path("a.py"), "python:file=" + s.path("b.py")})
	}
	s.apply(writing("a.py", "a"), writing("b.py", "b"))
	was := chain()
	s.write("b.py", "other")
	if got := changedCode(was, chain()); got != s.path("b.py") {
		t.Errorf("the changed code is %q", got)
	}
}

// Rows that have changed in the unfinished OUTPUT are written again.
func TestResumeRepairsAnAlteredDraft(t *testing.T) {
	s := newImageSite(t)
	s.write("in.pgm", rampPGM(64))
	s.TileRows = 8
	s.finish()
	want := s.read("out.pgm")

	for name, alter := range map[string]func(draft string){
		"nothing":       func(string) {},
		"the header":    func(draft string) { s.flip(draft, 4) },
		"the last byte": func(draft string) { s.flip(draft, int64(len(want))-1) },
		"the size":      func(draft string) { s.must(os.Truncate(s.path(draft), int64(len(want))-1)) },
		"the file":      func(draft string) { s.must(os.Remove(s.path(draft))) },
	} {
		s.apply(removing("out.pgm"))
		s.Checkpoint.Resume = false
		if report, err := s.attempt(func(ctx context.Context, j *imageJob) error {
			return errors.Join(computeHere(ctx, j), failHalfDone(ctx, j))
		}); !report.Resumable {
			t.Fatal(err)
		}

		alter(s.drafts()[0])
		s.Checkpoint.Resume = true
		report := s.finish()
		if s.read("out.pgm") != want {
			t.Errorf("%s was altered, and OUTPUT is wrong", name)
		}
		if name == "nothing" && report.Ranks[0].TilesRestored == 0 {
			t.Error("an intact draft was written again")
		}
	}
}

// A job in a store that only waits for its removal has lost its drafts.
func TestJobThatIsOverIsNotContinued(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.Root = s.address("jobs")
	id := s.leaveHalfDone()
	draft := s.jobs()[0].Remove[0]
	held, err := lease.Take(t.Context(), s.Store.Remote, s.place().Folder(id), storage.LockOptions{})
	s.must(err)
	s.must(held.Retire())

	s.Checkpoint.ID = id
	if got, err := s.resume(id, draft); got != refusedRequest || !errors.Is(err, lease.ErrOver) {
		t.Errorf("by its ID, the job was %s: %v", got, err)
	}
	s.Checkpoint.ID = ""
	if got, err := s.resume(id, draft); got != restarted {
		t.Errorf("the job was %s: %v", got, err)
	}
}

// Neither continuing a job nor starting it again may disturb the process that runs it.
func TestRunningJobIsLeftAlone(t *testing.T) {
	s := newImageSite(t)
	id := s.leaveHalfDone()
	draft := s.jobs()[0].Remove[0]
	unlock, err := jobs.Lock(s.Checkpoint.Root, id)
	s.must(err)
	defer unlock()

	s.Checkpoint.Mode = checkpoint.Auto // which takes the lock of a new job late
	for range 2 {
		if got, err := s.resume(id, draft); got != refusedRequest || !errors.Is(err, jobs.ErrRuns) {
			t.Errorf("the job was %s: %v", got, err)
		}
		s.editJob(func(j *jobs.Job) { j.Revisions["checkpoints"]++ })
	}
}

// Another version may describe the same files differently. That excuses no other difference.
func TestResumeAcrossVersions(t *testing.T) {
	type change func(old *jobs.Job, now *jobRecord, set *links.Set)
	stack := func(_ *jobs.Job, now *jobRecord, _ *links.Set) { now.Read.Along = "z" }
	reader := func(_ *jobs.Job, now *jobRecord, _ *links.Set) { now.Read.Reader = &worker.Reader{Name: "gdal"} }
	sameVersion := func(old *jobs.Job, now *jobRecord, _ *links.Set) { old.Version = now.job.Version }
	otherSample := func(old *jobs.Job, _ *jobRecord, _ *links.Set) { old.Sample = []byte("x") }
	shorterSample := func(old *jobs.Job, _ *jobRecord, _ *links.Set) { old.Sample = old.Sample[:1] }
	unlisted := func(old *jobs.Job, _ *jobRecord, _ *links.Set) { old.Links.Began = 1 }
	otherFiles := func(old *jobs.Job, _ *jobRecord, _ *links.Set) { old.Links.Sum = "other" }
	fewerFiles := func(old *jobs.Job, _ *jobRecord, _ *links.Set) { old.Links.Sum, old.Links.Files = "other", 1 }
	touched := func(old *jobs.Job, _ *jobRecord, set *links.Set) { set.ChangeTime = old.Begun.UnixNano() + 1 }
	smallerPartner := func(old *jobs.Job, now *jobRecord, set *links.Set) {
		old.With, now.job.With = []jobs.Partner{{Links: jobs.Links{Sum: "root", Files: 1}}}, []jobs.Partner{{Links: recordOf(set)}}
		now.partners = links.Partners{{Files: set}}
	}
	stackedPartner := func(old *jobs.Job, now *jobRecord, set *links.Set) {
		old.With, now.job.With = []jobs.Partner{{Links: recordOf(set), Sample: []byte("x")}}, []jobs.Partner{{Links: recordOf(set)}}
		now.partners = links.Partners{{Files: &links.Set{List: []byte("list")}}}
	}
	onlyRoot := func(_ *jobs.Job, now *jobRecord, _ *links.Set) { now.partners[0].RootSum = "root" }
	worldFile := func(_ *jobs.Job, now *jobRecord, _ *links.Set) { now.partners[0].HasWorldFile = true }

	for name, c := range map[string]struct {
		changes   []change
		continues bool
	}{
		"the root of a stack":             {[]change{stack, otherSample}, true},
		"the root of one image":           {[]change{otherSample}, false},
		"the root, in one version":        {[]change{stack, otherSample, sameVersion}, false},
		"the root of unlisted files":      {[]change{stack, otherSample, unlisted}, false},
		"a longer sample":                 {[]change{reader, shorterSample}, true},
		"a longer sample without reader":  {[]change{shorterSample}, false},
		"a longer sample in one version":  {[]change{reader, shorterSample, sameVersion}, false},
		"another sample":                  {[]change{reader, otherSample}, false},
		"more files":                      {[]change{reader, fewerFiles, otherSample}, true},
		"more files without reader":       {[]change{fewerFiles}, false},
		"more files in one version":       {[]change{reader, fewerFiles, sameVersion}, false},
		"more files, one of them changed": {[]change{reader, fewerFiles, touched}, false},
		"other files":                     {[]change{reader, otherFiles}, false},
		"more files of a partner":         {[]change{reader, smallerPartner}, true},
		"the root of a partner":           {[]change{smallerPartner, onlyRoot}, true},
		"the root of a stacked partner":   {[]change{stackedPartner}, true},
		"that root, in one version":       {[]change{stackedPartner, sameVersion}, false},
		"another partner":                 {[]change{smallerPartner}, false},
		"a partner that was changed":      {[]change{smallerPartner, onlyRoot, touched}, false},
		"a partner with a world file":     {[]change{smallerPartner, onlyRoot, worldFile}, false},
	} {
		s := newImageSite(t)
		set, err := links.DescribeFiles(t.Context(), s.Store, s.writeVRT("in.vrt", "in.pgm"))
		s.must(err)
		now := newRun(s.withDefaults(), nil).owner.newRecord()
		now.job = &jobs.Job{ID: "00000002", Version: "2", Input: set.Root, Output: s.Output, Sample: []byte("ab")}
		s.must(now.recordLinks(t.Context(), set))

		old := *now.job
		old.ID, old.Version, old.Begun = "00000001", "1", time.Unix(0, max(set.ChangeTime, set.ModTime)+1)
		for _, change := range c.changes {
			change(&old, now, set)
		}
		old.Settings = now.Settings()
		s.must(os.MkdirAll(s.place().Folder(old.ID), 0o700), old.Save(s.Checkpoint.Root))

		err = now.resumeEarlier(t.Context())
		if now.found != c.continues || (!c.continues && Status(err) != StatusInput) {
			t.Errorf("%s: continued: %t, %v", name, now.found, err)
		}
	}
}

// Objects that were not listed count as changed after the start of the first attempt.
func TestResumedJobKeepsItsStart(t *testing.T) {
	s := newImageSite(t)
	s.apply(withZarrInput, withZarrPartner)
	s.leaveHalfDone()
	s.editJob(func(j *jobs.Job) { j.Links.Began, j.With[0].Links.Began = 11, 12 })

	s.Checkpoint.Resume = true
	var input ranks.File
	_, err := s.attempt(func(_ context.Context, j *imageJob) error {
		input = j.img.job.Input
		return errHalfDone
	})
	if err != errHalfDone {
		t.Fatal(err)
	}
	if got := []int64{input.Links.Began, input.With[0].Files.Began}; !slices.Equal(got, []int64{11, 12}) {
		t.Errorf("the ranks get %d", got)
	}
}

// Hosts find their checkpoints by the identity of the ledger, so it covers all that decides a tile.
func TestLedgerIdentityCoversTheInputs(t *testing.T) {
	s := newImageSite(t)
	s.apply(withZarrInput, withZarrPartner, withSentFile)
	seen := make(map[string]bool)
	for i, change := range []siteChange{
		nil, touching("in.zarr/1.0"), touching("p.zarr/1.0"), writing("model.txt", "two"),
		func(s *imageSite) { s.Ops[0] = "calc:expr=b1-p" },
		func(s *imageSite) { s.Input = s.path("in.pgm") },
		flipping("in.pgm", 20),
	} {
		s.apply(change)
		r := newRun(s.withDefaults(), nil)
		j, err := r.newImageJob(t.Context())
		s.must(err)
		described, err := r.describe(t.Context(), j.img)
		j.img.close()
		s.must(err)
		if seen[string(described.Ledger)] {
			t.Errorf("change %d keeps the identity", i)
		}
		seen[string(described.Ledger)] = true
	}
}

// Checkpoints fit only the layout with which their job began.
func TestResumedJobKeepsItsSections(t *testing.T) {
	s := newImageSite(t)
	s.leaveHalfDone()
	s.Checkpoint.Resume = true
	for sections, want := range map[bool]int{true: 512, false: ranks.WholeRows} {
		s.editJob(func(j *jobs.Job) { j.Sections, j.SectionWidth = sections, 512 })
		got := 0
		_, err := s.attempt(func(_ context.Context, j *imageJob) error {
			got = j.img.job.Section
			return errHalfDone
		})
		if err != errHalfDone || got != want {
			t.Errorf("with sections: %t; the ranks get %d, %v", sections, got, err)
		}
	}
}

// A stream cannot be read again, so its job keeps nothing.
func TestJobOnAStreamCannotBeResumed(t *testing.T) {
	s := newImageSite(t)
	withStdin(s)
	if report, err := s.attempt(failHalfDone); err != errHalfDone || report.Resumable || len(s.drafts()) > 0 {
		t.Errorf("%v, resumable: %t, drafts: %q", err, report.Resumable, s.drafts())
	}
}

func TestResumeOfADamagedRecord(t *testing.T) {
	s := newImageSite(t)
	s.Checkpoint.ID = s.leaveHalfDone()
	draft := s.jobs()[0].Remove[0]
	s.must(os.WriteFile(jobs.File(s.Checkpoint.Root, s.Checkpoint.ID), []byte("{"), 0o600))
	if got, err := s.resume(s.Checkpoint.ID, draft); got != refusedRequest || !errors.Is(err, lease.ErrDamaged) {
		t.Errorf("the job was %s: %v", got, err)
	}
}

// A new start must not forget an upload, which costs money.
func TestNoNewStartWhileAnUploadStays(t *testing.T) {
	for _, inStore := range []bool{false, true} {
		s := newImageSite(t)
		if s.Output = s.address("out.pgm"); inStore {
			s.Checkpoint.Root = s.address("jobs")
		}
		id := s.leaveHalfDone()
		s.server.ReadOnly = true
		rec := newRun(s.withDefaults(), nil).owner.newRecord()
		rec.job = &jobs.Job{ID: NewID()}
		if err := rec.restart(t.Context(), s.jobs()[0]); err == nil || !s.hasJob(id) || (Status(err) == StatusOptions) != inStore {
			t.Errorf("checkpoints in a store: %t; status %d, %v", inStore, Status(err), err)
		}
	}
}
