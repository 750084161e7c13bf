package metadata

import (
	"fmt"
	"slices"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/readable"
)

// A microscope describes a time lapse as it was planned. If it is stopped, whole time points are
// followed by a part of the next one, and by nothing else. Such a file is read as its whole time
// points. Planes that are missing in any other way are damage.

// Stop says how the time lapses of a file end early. It is zero if none does.
type Stop struct {
	Planned, Whole int // time points of the last such image
	Dropped        int // planes of all images
}

// Notices tells the user what is read.
func (s Stop) Notices() (notices notice.List) {
	if s.Whole > 0 {
		notices.Addf("the time lapse ends early: %d of its %d time points are complete", s.Whole, s.Planned)
	}
	if s.Dropped > 0 {
		notices.Add(notice.Dropped.Of("%s of an incomplete time point dropped", readable.Count(s.Dropped, "plane")).
			Use("page=N", "{} reads any stored page"))
	}
	return notices
}

// add notes an image that has so many planes at each time point. It reports whether the image was stopped.
func (s *Stop) add(m omeImage, planes map[int]int) bool {
	whole := 0
	for planes[whole] == m.sizes[0]*m.sizes[1] {
		whole++
	}
	begun := whole + min(1, planes[whole])
	if whole == 0 || whole >= m.sizes[2] || len(planes) > begun {
		return false
	}
	*s = Stop{Planned: m.sizes[2], Whole: whole, Dropped: s.Dropped + planes[whole]}
	return true
}

// UntilStop returns the contents without incomplete time points, and those of the stored directories
// that are left. If no time lapse in this file alone was stopped, the Stop is zero.
func (c *Contents) UntilStop(stored []int) (_ *Contents, kept []int, stop Stop) {
	whole := *c
	switch {
	case isImageJ(c.text):
		d := readImageJ(c.text)
		each := d.count("channels") * d.count("slices")
		if frames := len(stored) / each; frames > 0 && frames < d.count("frames") {
			stop = Stop{Planned: d.count("frames"), Whole: frames, Dropped: len(stored) % each}
			whole.text = fmt.Appendf(nil, "%s\nframes=%d\n", strings.Join(d.without("images", "frames"), ""), frames)
			kept, whole.stored = stored[:frames*each], frames*each
		}
	case c.ome != nil && !c.ome.shared && c.CheckOneFile() == nil:
		whole.ome, stop = c.ome.untilStop()
		kept = slices.DeleteFunc(slices.Clone(stored), func(directory int) bool {
			return whole.ome.claims[directory] != c.ome.claims[directory]
		})
	}
	return &whole, kept, stop
}

// untilStop returns an index in which no image claims the directories of incomplete time points.
func (x *omeIndex) untilStop() (_ *omeIndex, stop Stop) {
	planes := make([]map[int]int, len(x.images)+1) // by omeClaim.image and time point
	for _, claim := range x.claims {
		if planes[claim.image] == nil {
			planes[claim.image] = make(map[int]int)
		}
		planes[claim.image][claim.plane[2]]++
	}

	ends := make(map[int32]int)
	for i, m := range x.images {
		if stop.add(m, planes[i+1]) {
			ends[int32(i+1)] = stop.Whole
		} else if x.beyond[i] {
			return x, Stop{}
		}
	}

	whole := *x
	whole.claims, whole.beyond = slices.Clone(x.claims), nil
	for directory, claim := range x.claims {
		if end, ok := ends[claim.image]; ok && claim.plane[2] == end {
			whole.claims[directory] = omeClaim{}
		}
	}
	return &whole, stop
}
