package recipe

import (
	"errors"
	"fmt"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/regions"
	"halorun/kernels"
)

// A chain that works along z is cut twice. A decision over the volume ends a Pass. Within a pass,
// each step along z (a kernels.Volumetric) ends a PlaneStages:
//
//	INPUT ─► stages ─► along z ─► stages ─► decision ─► stages ─► along z ─► stages ─► OUTPUT
//	         └─────────────── pass ────────────────┘    └────────── pass ─────────┘
//
// A thread computes a PlaneStages for each plane, like an ordinary image. Ranks see a pass as one
// stage of a tall image, which has the rows of all planes. These rows are numbered in turns: a turn
// is the same range of rows in all planes of the volume.

// Volume is the planes along z of one series, time and channel. For project, they may lie along t.
type Volume struct {
	In, Out []int          // the planes of INPUT and of OUTPUT, by z
	Place   metadata.Place // of its first plane, in its series
	Passes  []*Pass
	series  int
}

// planeInVolume says where a plane of OUTPUT lies.
type planeInVolume struct {
	*Volume
	z int
}

// VolumeOf returns the volume that has a plane of OUTPUT, and its place along z. The chain must work along z.
func (s *Stack) VolumeOf(plane int) (v *Volume, z int) {
	return s.places[plane].Volume, s.places[plane].z
}

// errNoZ returns the error for a call along z on an image that has no such axis.
func errNoZ(chain kernels.Chain, why notice.Text) error {
	call := chain[slices.IndexFunc(chain, kernels.Call.AlongZ)]
	name := kernels.Short(call.Open())
	if isProject(call) {
		return notice.Errorf("%s combines planes, but %s", name, why)
	}
	if call.Def.RunsCode { // its text is long, and may have an assumed result
		name = call.Def.Name + " with block-z or halo-z"
	}
	return notice.Errorf("%s works along z, but %s", name, why)
}

// findVolumes sets Volumes without their passes, unless a projection has done so. Its error says
// why INPUT has none.
func (s *Stack) findVolumes() error {
	if s.axis != "" {
		return s.checkVolumes()
	}
	if s.Input.Series == nil {
		return errors.New("the planes of INPUT fit no axes: " + s.Input.NoAxes)
	}
	s.firstVolumes = []int{0}
	for n, series := range s.Input.Series {
		known := make(map[[2]int]*Volume)
		for i, at := range series.Places {
			key := [2]int{at.T, at.C}
			if known[key] == nil {
				known[key] = &Volume{In: make([]int, max(1, series.Z.Size)), Place: metadata.Place{C: at.C, T: at.T}, series: n}
				known[key].Out = known[key].In
				s.Volumes = append(s.Volumes, known[key])
			}
			known[key].In[at.Z] = series.Plane(i)
		}
		s.firstVolumes = append(s.firstVolumes, len(s.Volumes))
	}
	if !slices.ContainsFunc(s.Volumes, func(v *Volume) bool { return len(v.In) > 1 }) {
		return notice.Errorf("the job reads no planes along z; leave out option project, or name the axes of INPUT with option axes=zyx")
	}
	return s.checkVolumes()
}

// checkVolumes returns an error unless all planes of each volume have one form.
func (s *Stack) checkVolumes() error {
	for _, v := range s.Volumes {
		first := s.Plane(v.In[0])
		other := slices.IndexFunc(v.In, func(plane int) bool { return s.Plane(plane) != first })
		if other >= 0 {
			return fmt.Errorf("pages %d and %d differ in size or samples", s.Input.Page(v.In[0]), s.Input.Page(v.In[other]))
		}
	}
	return nil
}

// describeVolumes gives the Volumes passes that are not laid out yet.
func (s *Stack) describeVolumes() error {
	if err := s.Forms[0].checkTableAlongZ(); err != nil {
		return err
	}
	type kind struct {
		form  *Image
		depth int
	}
	known := make(map[kind][]*Pass)
	for _, v := range s.Volumes {
		k := kind{s.Plane(v.In[0]), len(v.In)}
		if known[k] == nil {
			passes, err := k.form.passes(k.depth)
			if err != nil {
				return err
			}
			known[k] = passes
		}
		v.Passes = known[k]
	}
	s.arrange()
	return nil
}

// orderVolumes lays out the passes, and sets Order. A turn has all planes of a volume, so that no halo along z is computed
// twice within a thread.
func (s *Stack) orderVolumes() {
	var layers [][]int
	for _, v := range s.Volumes {
		layers = append(layers, v.Out)
		if v.Passes[0].Order != nil {
			continue
		}
		form, step := s.Plane(v.In[0]), s.turnRows(v)
		for _, pass := range v.Passes {
			pass.layOut(step)
			form.ZWindowBytes = max(form.ZWindowBytes, pass.memory(step))
		}
		last := v.Passes[len(v.Passes)-1]
		if form.OnlyTable() { // its rows only stand for whole planes
			last.layOut(last.Layout.Height)
		}
	}
	s.Order = regions.InLayers(layers, func(plane int) regions.Form {
		passes := s.places[plane].Passes
		f := passes[len(passes)-1].form()
		f.Joins = s.continuesSlab(plane)
		return f
	})
}

// turnRows returns the height of a volume's turns. It must depend only on the job, since checkpoints have the numbers of rows.
func (s *Stack) turnRows(v *Volume) int {
	const threadBudget = 128 << 20 // bytes of a thread
	const mostProjectedRows = 2048
	chunk, form, step := s.Out.Of(v.Out[0]).Chunk.Height, s.Plane(v.In[0]), minTurnRows
	for _, pass := range v.Passes {
		step = max(step, 8*pass.haloRows()) // each turn computes its halo again
		if !form.Direct || !pass.streams() || form.wholePlanes {
			step = max(step, form.Output.Height, pass.Layout.Height)
		}
	}
	// What a turn leaves of INPUT's chunks would wait until the thread has walked through all planes.
	// A projection keeps only one plane of a turn, and its memory depends on the host.
	if s.axis != "" {
		step = max(step, min(form.Chunks.Height, mostProjectedRows))
	} else if v.Passes[0].memory(form.Chunks.Height) <= threadBudget {
		step = max(step, form.Chunks.Height)
	}
	if form.OnlyTable() {
		return step
	}
	return (step + chunk - 1) / chunk * chunk
}

// RowsBefore returns the number of rows in all passes but the last.
func (v *Volume) RowsBefore() (n int) {
	for _, pass := range v.Passes[:len(v.Passes)-1] {
		n += pass.Layout.Len()
	}
	return n
}
