package job

import (
	"os"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
)

var deepPGM = "P5 4 2 65535\n" + strings.Repeat("\x12\x34", 8)

// A job of 'halorun run' in 0.6.0 keeps its meaning, also if it is stopped again.
func TestResumeWithFormerDefaults(t *testing.T) {
	for name, c := range map[string]struct {
		typed, stored string
		settings      map[string]string
		want          resumption
	}{
		"8 bits":           {"resize:50%", "resize:50%,filter=linear", nil, continued},
		"today's bits":     {"invert", "invert", map[string]string{"keep-all": "true"}, continued},
		"another quality":  {"invert", "invert", map[string]string{"quality": "70"}, refusedSettings},
		"a scaled default": {"brightness-contrast", "brightness-contrast", nil, restarted},
	} {
		s := newImageSite(t)
		s.write("in.pgm", deepPGM)
		s.Ops = []string{c.stored}
		if c.settings["keep-all"] == "" {
			s.Read.Depth = raster.Depth8
		}
		s.finish()
		want := s.read("out.pgm")
		s.must(os.Remove(s.Output))

		id := s.leaveHalfDone()
		s.editJob(func(j *jobs.Job) {
			j.Schema, j.Version, j.Settings = 0, "0.6.0", map[string]string{}
			if c.settings != nil {
				j.Settings = c.settings
			}
			if c.want == restarted {
				j.Ops = []string{"brightness-contrast:alpha=1.5"}
			}
		})
		s.Ops, s.Read.Depth = []string{c.typed}, ""
		draft := s.jobs()[0].Remove[0]
		if got, err := s.resume(id, draft); got != c.want {
			t.Errorf("%s: it was %s: %v", name, got, err)
		}
		if c.want != continued {
			continue
		}
		if report := s.finish(); report.Job != id || s.read("out.pgm") != want {
			t.Errorf("%s: job %s instead of %s gave %q", name, report.Job, id, s.read("out.pgm"))
		}
	}
}

// An update takes over the journal of 'halorun run', and computes only the images that differ.
func TestUpdateAfterFormerDefaults(t *testing.T) {
	t.Parallel()
	for keptAll, want := range map[string]string{"": "deep.pgm", "true": ""} {
		g := newGallery(t, "a.pgm")
		g.put("in/deep.pgm", deepPGM)
		g.Many.Update = true
		g.expect(ImagesReport{Done: 2})
		records, own := g.records(), g.updateJournal()
		for i := range records {
			records[i].Build, records[i].Defaults = "0.6.0", ""
		}

		facts := map[string]string{"input": g.Input, "output": g.Output}
		if keptAll != "" {
			facts["keep-all"] = keptAll
		}
		former := &imageJournal{id: recipe.KeyOf(g.Ops, facts), attempt: NewID()}
		var err error
		former.file, err = os.Create(journalPathOf(g.Output, former.id))
		g.must(err, os.Remove(own.file.Name()))
		g.record(former, records...)
		g.must(former.close())

		if got := g.planned(); got != want {
			t.Errorf("keep-all=%s: %q would be computed", keptAll, got)
		}
		again := len(strings.Fields(want))
		g.expect(ImagesReport{Done: again, Resumed: 2 - again})
		g.expect(ImagesReport{Resumed: 2})
	}
}

// A result of a damaged JPEG is no longer current.
func TestUpdateAfterLostPixels(t *testing.T) {
	t.Parallel()
	g := newGallery(t, "a.pgm")
	g.Many.Update = true
	g.expect(ImagesReport{Done: 1})
	r := g.records()[0]
	r.OldNotices, r.Defaults = []string{"damaged file: data is missing or wrong, so parts of the image are grey"}, folder.OfConvert
	g.record(g.updateJournal(), r)
	if g.planned() != "a.pgm" {
		t.Error("it counts as finished")
	}
}
