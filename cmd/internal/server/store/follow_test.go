package store

import (
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
)

// TestFollow checks the law of followers: a job as it was, with all changes since then, is the job as it
// is. It also compares Latest with the images of all jobs.
func TestFollow(t *testing.T) {
	random := rand.New(rand.NewPCG(testsample.Seed(t), 9))
	dir := t.TempDir()
	s, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { s.Close() }()
	type follower struct {
		was  *Job
		next *Change
	}
	followers := make(map[string][]follower)
	const jobs, images = 4, 60
	for i := range jobs {
		if err := s.Accept(newJob(t, s, strconv.Itoa(i), images)); err != nil {
			t.Fatal(err)
		}
	}
	for n := range 400 {
		id, image := strconv.Itoa(random.IntN(jobs)), random.IntN(images)
		switch random.IntN(10) {
		case 0:
			was, next := s.Follow(id)
			followers[id] = append(followers[id], follower{was.clone(), next})
		case 1:
			err = s.DeleteImage(id, image)
		case 2:
			_, err = s.Share(id, image, strconv.Itoa(n))
		default:
			state := []State{Done, Failed}[random.IntN(2)]
			err = s.Finish(id, image, state, End{Time: time.Unix(random.Int64N(1e9), int64(n)).UTC()})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	for id, all := range followers {
		now, end := s.Follow(id)
		for _, f := range all {
			for ; f.next != end; f.next = f.next.Next {
				if p := &f.was.Images[f.next.Number]; p.State != f.next.Before {
					t.Fatalf("picture %d was %s, not %s", f.next.Number, p.State, f.next.Before)
				}
				f.was.Images[f.next.Number] = f.next.Image
			}
			if !reflect.DeepEqual(f.was, now) {
				t.Errorf("job %s differs", id)
			}
		}
	}

	checkLatest := func() {
		t.Helper()
		var want []Ended
		for _, j := range s.Jobs() {
			for _, p := range j.Images {
				if p.State == Done || p.State == Failed {
					want = append(want, Ended{j.Client, p})
				}
			}
		}
		slices.SortFunc(want, func(a, b Ended) int { return cmp.Compare(b.End.Time.UnixNano(), a.End.Time.UnixNano()) })
		if got := s.Latest(20); !reflect.DeepEqual(got, want[:20]) {
			t.Errorf("latest: %+v, want %+v", got, want[:20])
		}
	}
	checkLatest()
	s.Close()
	if s, err = Open(dir); err != nil {
		t.Fatal(err)
	}
	checkLatest()
	_, change := s.Follow("0")
	if err := s.Delete("0"); err != nil {
		t.Fatal(err)
	}
	<-change.C
	if change.Next != nil {
		t.Error("a deleted job goes on")
	}
	checkLatest()
}
