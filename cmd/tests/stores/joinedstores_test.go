//go:build services

package stores

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testsample"
	"halorun/job"
)

// storeLab is an indexLab whose commands reach a store through a proxy, and have a scratch folder of their own.
func storeLab(t *testing.T, s *cloudtest.Store, images int, proxy *webtest.Server) harness.Folder {
	l := harness.NewFolder(t, images)
	l.Check(os.Mkdir(l.Path("scratch"), 0o777))
	l.Env = append(s.Behind(proxy).Env(), "TMPDIR="+l.Path("scratch"))
	t.Cleanup(func() {
		if left, _ := os.ReadDir(l.Path("scratch")); len(left) > 0 || s.Unfinished() != nil {
			t.Errorf("left behind: %v, uploads %q", left, s.Unfinished())
		}
	})
	return l
}

func counted(l harness.Folder, want job.ImagesReport) {
	l.Helper()
	var report struct {
		Images job.ImagesReport `json:"pictures"`
	}
	l.Check(json.Unmarshal(l.Read("report"), &report))
	if report.Images != want {
		l.Errorf("%+v, want %+v", report.Images, want)
	}
}

func TestServiceStoredCode(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		resumeSharedCode(storeLab(t, s, 0, &webtest.Server{}), s.Address("jobs"))
	})
}

func TestServiceIndex(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		proxy := &webtest.Server{Seed: testsample.Seed(t), Rate: 0.1}
		l := storeLab(t, s, 3, proxy)
		l.Write("photos/ü+%/copy.ppm", l.Read("photos/1.ppm"))
		photos, x := s.PutFolder("photos", l.Path("photos")), s.Address("x")
		l.Run(0, "index -n 1 photos x")
		l.Run(-1, "index -n 2 --inject kill:at=rename "+photos+" "+x)
		l.Run(0, "index -n 1 --resume "+photos+" "+x)
		counted(l, job.ImagesReport{Resumed: 4})

		l.Write("labels", []byte("0.ppm\ta\n1.ppm\tb\n"))
		s.Put("labels", []byte("photos/0.ppm\ta\n"+photos+"/1.ppm\tb\n"))
		for _, line := range []string{"find --min-score 0 @x @photos/1.ppm", "find --duplicates @x", "label @x @labels"} {
			want, _ := l.Output(0, strings.ReplaceAll(line, "@", ""))
			got, messages := l.Output(0, strings.ReplaceAll(line, "@", s.Address("")))
			if want == "" || messages != "" || got != strings.ReplaceAll(want, "photos", photos) {
				t.Errorf("%s: %q, want %q; %s", line, got, want, messages)
			}
		}
		if page, messages := l.Output(0, "find --html --duplicates "+x); messages != "" || strings.Count(page, "data:image") < 2 {
			t.Errorf("no thumbnails; %s", messages)
		}

		l.Draw("new.ppm", 7)
		s.Put("photos/2.ppm", l.Read("new.ppm"))
		s.Remove("photos/0.ppm")
		before := len(proxy.Log())
		l.Run(0, "index -n 1 --update "+photos+"/ "+x)
		counted(l, job.ImagesReport{Done: 1, Resumed: 2})
		if slices.ContainsFunc(proxy.Log()[before:], func(r webtest.Request) bool { return strings.HasSuffix(r.Path, "/1.ppm") }) {
			t.Error("an unchanged picture was read")
		}
		l.Run(job.StatusOptions, "index -n 1 "+photos+" "+photos+"/1.ppm")

		// An index that is downloaded with its images finds them. One of several places needs no folder.
		l.Write("x", s.Get("x"))
		l.Write("list", []byte("new.ppm\n"+photos+"/2.ppm\n"))
		l.Run(0, "index -n 1 @list y")
		l.Run(0, "index -n 1 --update @list y")
		counted(l, job.ImagesReport{Resumed: 2})
		for name, want := range map[string]string{"x": "photos/1.ppm\nphotos/ü+%/copy.ppm\n", "y": "new.ppm\n" + photos + "/2.ppm\n"} {
			if got, _ := l.Output(0, "find --duplicates "+name); got != want {
				t.Errorf("%s: %q", name, got)
			}
		}
	})
}

func TestServiceIndexUpdatesDoNotLoseEachOther(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		const other = "halorun index 1\nof another job"
		write := sync.OnceFunc(func() { s.Put("x", []byte(other)) })
		l := storeLab(t, s, 1, &webtest.Server{Choose: func(_ int, r *http.Request) webtest.Fault {
			if r.Method == http.MethodPut && r.Header.Get("If-Match") != "" && strings.HasSuffix(r.URL.Path, "/x") {
				write()
			}
			return webtest.None
		}})
		l.Run(0, "index -n 1 --update photos "+s.Address("x"))
		l.Draw("photos/1.ppm", 1)
		l.Run(job.StatusOptions, "index -n 1 --checkpoint off --update photos "+s.Address("x"))
		if string(s.Get("x")) != other {
			t.Error("the other job's index is lost")
		}
	})
}

// Stacks have the same bytes as on the disk, on a bad day and after a kill.
func TestServiceStacks(t *testing.T) {
	t.Parallel()
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		l := storeLab(t, s, 1, &webtest.Server{Seed: testsample.Seed(t), Rate: 0.1})
		l.Write("photos/in.tif", harness.StackOf(`<OME><Image><Pixels SizeZ="2"/></Image></OME>`))
		s.PutFolder("photos", l.Path("photos"))
		l.Check(os.Mkdir(l.Path("tiles"), 0o777))
		for _, x := range []string{"1", "90"} {
			l.Write("tiles/"+x+".tif", harness.StackOf(`<OME><Image><Pixels SizeZ="2" PhysicalSizeX="1" PhysicalSizeY="1">`+
				`<Plane TheZ="0" TheC="0" TheT="0" PositionX="`+x+`" PositionY="1"/></Pixels></Image></OME>`))
		}
		s.PutFolder("tiles", l.Path("tiles"))
		l.Check(os.Mkdir(l.Path("out"), 0o777))
		for _, line := range []string{
			"--grid union --stack t --project t:first @tiles @out/mosaic.tif",
			"--page all @photos/in.tif @out/a.tif resize:width=3000,height=2000", "@photos/in.tif @out/a.zarr invert",
			"--format ome-tiff @out/a.zarr @out/b.tif invert", "--format ome-zarr @photos @out/all invert",
		} {
			l.Run(0, "run -n 1 "+strings.ReplaceAll(line, "@", ""))
			line = strings.ReplaceAll(line, "@", s.Address(""))
			l.Run(-1, "run -n 2 --inject kill:at=rename "+line)
			l.Run(0, "run -n 1 --resume "+line)
		}
		want := storagetest.Tree(t, local.Store{}, l.Path("out"))
		for _, name := range s.List("out/") {
			content, ok := want[strings.TrimPrefix(name, "out/")]
			delete(want, strings.TrimPrefix(name, "out/"))
			if !ok || !bytes.Equal(s.Get(name), []byte(content)) {
				t.Errorf("%s differs, or should not exist", name)
			}
		}
		if len(want) > 0 || s.Header("out/a.tif").Get("Content-Type") != "image/tiff" {
			t.Error(slices.Collect(maps.Keys(want)), s.Header("out/a.tif"))
		}
	})
}
