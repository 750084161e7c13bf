package recipe

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/regions"
	"halorun/internal/rowset"
	"halorun/internal/table"
	"halorun/internal/tilesize"
	"halorun/kernels"
)

// Stack is what a job makes of all planes of its input.
//
// Planes that the same stages can compute have one form, and share one description. Planes that
// share chunks make up a layer. A layer is computed in turns: a turn is the same range of rows in
// all its planes, so that a chunk is used up soon after it is decoded.
type Stack struct {
	Input *raster.StackInfo
	// Result has the planes of OUTPUT. They are those of Input, unless the chain projects, or crops
	// or resizes along z.
	Result *raster.Arrangement
	// Forms has an Image without a Stack for each kind of plane. The first is that of plane 0.
	Forms []*Image
	Order *regions.Order
	Out   *cascade.Planes
	// Volumes is nil unless the chain works along z.
	Volumes []*Volume

	Strips       []*raster.Numbering          // by form of the input; an element is nil if its planes are read by themselves
	form         []int                        // by plane; nil if there is one
	masked       []*Image                     // by plane; nil without a mask
	places       []planeInVolume              // by plane of OUTPUT; nil without Volumes
	firstVolumes []int                        // by series: its first index in Volumes. The last is their number.
	axis         string                       // that project reduces; "" if the chain has none
	PageFiles    *PageFiles                   // may be nil
	maskedCalls  map[volumePass]*kernels.Grid // of the passes that end with one; nil without a mask
}

// Plane returns the Image of a plane of INPUT. Its metadata may be those of another one.
func (s *Stack) Plane(plane int) *Image {
	if s.masked != nil {
		return s.masked[plane]
	}
	if s.form == nil {
		return s.Forms[0]
	}
	return s.Forms[s.form[plane]]
}

// StripOf returns the numbering by which all planes of a plane's form are read as one tall image.
// It returns nil if the plane is read by itself.
func (s *Stack) StripOf(plane int) *raster.Numbering { return s.Strips[s.Input.FormOf(plane)] }

// SharesChunks reports whether a plane is read together with others.
func (s *Stack) SharesChunks(plane int) bool {
	strip := s.StripOf(plane)
	return strip != nil && strip.Depth > 1
}

// Forms returns the images that a job computes: p itself, or the forms of its stack.
func (p *Image) Forms() []*Image {
	if p.Stack == nil {
		return []*Image{p}
	}
	return p.Stack.Forms
}

// sum adds up a figure for all planes of INPUT.
func (p *Image) sum(of func(*Image) int64) (all int64) {
	if p.Stack == nil {
		return of(p)
	}
	if p.Stack.form == nil {
		return of(p.Stack.Forms[0]) * int64(p.Stack.Input.Count)
	}
	for plane := range p.Stack.form {
		all += of(p.Stack.Plane(plane))
	}
	return all
}

// sumOfResult adds up a figure for all planes of OUTPUT.
func (p *Image) sumOfResult(of func(*Image) int64) (all int64) {
	if p.Stack == nil || p.Stack.Result == p.Stack.Input.Arrangement {
		return p.sum(of)
	}
	for _, v := range p.Stack.Volumes {
		all += of(p.Stack.Plane(v.In[0])) * int64(len(v.Out))
	}
	return all
}

// Rows returns the number of rows in all planes of the result.
func (p *Image) Rows() int64 {
	return p.sumOfResult(func(p *Image) int64 { return int64(p.Output.Height) })
}

// Pixels returns the number of pixels in all planes of the input, at its full size.
func (p *Image) Pixels() int64 {
	return p.sum(func(p *Image) int64 { return int64(p.Input.Width) * int64(p.Input.Height) })
}

// ResultPixels returns the number of pixels in all planes of the result, and ResultBytes their size.
func (p *Image) ResultPixels() int64 {
	return p.sumOfResult(func(p *Image) int64 { return int64(p.Output.Width) * int64(p.Output.Height) })
}

func (p *Image) ResultBytes() int64 {
	return p.sumOfResult(func(p *Image) int64 { return p.ResultPixels() * int64(p.Output.PixelBytes()) })
}

// describeStack describes all planes of a stack, and returns the first one with its Stack set.
func (q Request) describeStack(info raster.Info, _ raster.Reading) (*Image, error) {
	chain := q.Chain()
	s, err := q.describeForms(info.Stack, chain)
	if err != nil {
		return nil, err
	}
	p := *s.Forms[0]
	p.header, p.Stack, p.Input.Stack = info, s, info.Stack
	p.Ops = chain.Open() // defaults depend on the type of each plane
	var ofVolumes notice.List
	if q.Measures() {
		ofVolumes, err = s.measureVolumes(q.Read)
	} else if slices.ContainsFunc(chain, kernels.Call.AlongZ) || q.keepsPartners { // a trial call reads a box
		if err := s.findVolumes(); err != nil {
			return nil, errNoZ(chain, notice.TextOf(err))
		}
		err = s.describeVolumes()
	}
	if err != nil {
		return nil, err
	}
	if f := raster.Named(q.Format); s.Volumes != nil && s.Result.Count > 1 && !q.holdsPlanes() {
		remedy := notice.Text("as with crop:z=N,planes=1")
		if s.axis != "" {
			remedy = "by choosing its planes with option page, option series or option bands"
		}
		return nil, notice.Errorf("the result has %d planes, but Halorun writes only one as %s; write OME-Zarr or TIFF, or keep one, %s",
			s.Result.Count, f.Title, remedy)
	}
	if q.BlockZ > 0 {
		if err := s.setOutputZ(); err != nil {
			return nil, err
		}
		p.Output.Z = s.Forms[0].Output.Z
	}
	out := &raster.OutputStack{Arrangement: s.Result, Form: s.resultForms(), Name: q.Output, Strip: q.Read.Stripped(), Given: q.Read.PixelSize}
	out.Changes, out.Changes.Projected, out.AlongZ = p.Changes(), s.Result.Projected, s.Result != s.Input.Arrangement
	out.MirrorsZ = slices.ContainsFunc(s.Volumes, (*Volume).isMirrored)
	out.AlongT = q.Read.ChoosesTimes() && s.Input.Chosen != nil
	for _, c := range chain {
		out.Moved = out.Moved || c.Def.Content // trim may cut any page, even if it spares the first
		out.Revalued = out.Revalued || c.Def.Decodes
	}
	// What the reader says about the whole stack is not in the first form.
	notices := slices.Concat(p.Output.StillTrue(info.Notices), ofVolumes, s.projectionNotices())
	for _, f := range s.Forms {
		out.Forms, notices, p.Untried = append(out.Forms, f.Output), append(notices, f.Input.Notices...), p.Untried || f.Untried
	}
	p.Output.Stack, out.Turns = out, s.Volumes != nil
	if err := cmp.Or(p.Output.Check(), q.checkVoxels(&p, chain)); err != nil {
		return nil, err
	}
	p.Input.Notices = p.stackNotices(slices.Concat(notices, p.Output.Notices(), volumeNotices(chain, s.Input.Series, s.axis)))
	p.Input.Notices = slices.DeleteFunc(p.Input.Notices, func(n notice.Notice) bool { return slices.Contains(p.ifMissing, n) })
	s.Out, s.Strips = p.Output.Planes(), s.Input.Numberings()
	if s.Volumes == nil {
		s.order()
		return &p, nil
	}
	s.orderVolumes()
	for _, f := range s.Forms {
		p.ZWindowBytes = max(p.ZWindowBytes, f.ZWindowBytes)
	}
	return &p, nil
}

// checkVoxels refuses a volume that resize:voxel enlarges beyond the limit for pixels. A wrong unit can ask for
// terabytes, although each plane keeps that limit.
func (q Request) checkVoxels(p *Image, chain kernels.Chain) error {
	resamples := slices.ContainsFunc(chain, func(c kernels.Call) bool { return c.Args.Text("voxel") != "" })
	if limit := q.Read.MaxPixels; resamples && limit > 0 && p.ResultPixels() > max(limit, p.Pixels()) {
		return option.Errorf("max-pixels", "=%d: the result would have more, %d×%d×%d voxels; check the unit of resize:voxel",
			limit, p.Output.Width, p.Output.Height, p.Stack.Result.Count)
	}
	return nil
}

// describeForms describes each form of the input, once for each way in which it is trimmed.
func (q Request) describeForms(in *raster.StackInfo, chain kernels.Chain) (*Stack, error) {
	s, kinds := &Stack{Input: in, Result: in.Arrangement, PageFiles: q.PageFiles}, KindsOf(in)
	if err := s.arrangeProjection(chain, q.Read); err != nil {
		return nil, err
	}
	q.axis, q.depth = s.axis, s.mostPlanes()

	type variant struct {
		form  int
		crops string
	}
	known, columns := make(map[variant]int), new(table.Same)
	cropsDiffer := slices.ContainsFunc(q.Crops, func(own []string) bool { return !slices.Equal(own, q.Crops[0]) })
	var missing undrawn // of all forms, so that one pass finds them
	for plane := 0; plane < in.Count && (plane == 0 || in.Form != nil || q.Crops != nil); plane++ {
		v, one := variant{form: in.FormOf(plane)}, q
		form := in.Forms[v.form]
		if q.Crops != nil {
			v.crops = strings.Join(q.Crops[plane], " ")
			one.Ops, one.Crops = q.OpsOf(plane), nil
			form.Reading.Parts = form.Reading.Parts && !cropsDiffer // all planes must be read with the same columns
		}
		if _, ok := known[v]; !ok {
			one.stacked, one.Results = true, q.Results[slices.Index(kinds, KindOf(form.Info))*len(q.Results)/len(kinds):]
			p, err := one.Describe(form.Info, form.Reading)
			if grids, ok := errors.AsType[undrawn](err); ok {
				known[v], missing = -1, append(missing, grids...)
				continue
			}
			if err != nil && plane > 0 {
				err = fmt.Errorf("page %d: %w", in.Page(plane), err)
			}
			if err != nil {
				return nil, err
			}
			if form.Strip != nil {
				p.Least = max(p.Least, form.Strip.Least(p.Columns, form.Info.PixelBytes()))
			}
			p.CodeColumns = columns
			known[v], s.Forms = len(s.Forms), append(s.Forms, p)
		}
		s.form = append(s.form, known[v])
	}
	if missing != nil {
		return nil, missing
	}
	if len(s.Forms) == 1 {
		s.form = nil
	}
	return s, nil
}

// stackNotices returns each notice once, without those that hold only for a plane by itself.
func (p *Image) stackNotices(all notice.List) notice.List {
	if d := p.Input.Meta.Dialect; (d == metadata.OME || d == metadata.ImageJ) && p.Input.Channels == 1 {
		all = all.Without(notice.Colours)
	}
	seen := make(map[notice.Notice]bool)
	return slices.DeleteFunc(all, func(n notice.Notice) (again bool) {
		again, seen[n] = seen[n], true
		return again
	})
}

// volumeNotices returns a notice if people may expect operations to see a volume.
func volumeNotices(chain kernels.Chain, series []metadata.Series, projected string) notice.List {
	var names []string
	for _, c := range chain {
		if isProject(c) && projected == "z" {
			break
		}
		name := c.Def.Name
		if (c.FindsObjects() || isDistance(c) || c.Def.Histogram) && !c.AlongZ() && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if names == nil || !slices.ContainsFunc(series, func(s metadata.Series) bool { return s.Z.Size > 1 }) {
		return nil
	}
	return notice.List{notice.Of("%s: each plane along z is computed by itself, with its own levels and objects, not the volume as a whole",
		strings.Join(names, ", ")).Advise("for that, give components connectivity=26, and other operations over=volume")}
}

// order sets Order, which numbers the rows of all planes in the order of work.
func (s *Stack) order() {
	forms := make(map[*Image]regions.Form)
	for i, p := range s.Forms {
		forms[p] = p.regionForm(s.Out.Forms[i].Chunk.Height)
	}
	layers := s.Input.Layer
	deep := slices.ContainsFunc(s.Strips, func(n *raster.Numbering) bool { return n != nil && n.Depth > 1 })
	if !deep || len(s.Forms) > len(s.Input.Forms) { // trim may give the planes of a layer different sizes
		layers = nil
	}
	if s.Out.Deep() {
		s.orderSlabs(layers)
		return
	}
	if s.Out.Segments != nil && !slices.IsSorted(layers) {
		layers = nil
	}
	first, t := forms[s.Forms[0]], s.framesAxis()
	window := max(1, s.Forms[0].BatchImages())
	s.Order = regions.New(s.Input.Count, layers, func(plane int) regions.Form {
		f := first
		if s.form != nil {
			f = forms[s.Plane(plane)]
		}
		// Runs consist of whole frames, and begin at the key frames of OUTPUT, or else with the
		// first window of batch-images after a key frame of INPUT.
		if s.Out.Segments != nil {
			f.Step, f.Joins = f.Height, plane > s.Out.SegmentAt(plane).Lo
		} else if plane%window > 0 {
			f.Joins = true
		} else if t != nil {
			next, isKey := slices.BinarySearch(t.Video.Keys, t.Values[plane])
			followsKey := plane > 0 && next > 0 && t.Video.Keys[next-1] > t.Values[plane-window]
			f.Step, f.Joins = f.Height, !isKey && !followsKey
		}
		return f
	})
	s.Order.Window = window
	s.Order.Divisible = s.hasFrames() && s.Forms[0].RunsCode()
	s.Order.Cyclic = s.Out.Segments != nil && layers == nil && !s.Order.Divisible && s.Forms[0].outweighsDecoding()
}

// outweighsDecoding reports whether a frame takes longer to compute than to decode. Threads that take
// frames in turn must also decode those between them.
func (p *Image) outweighsDecoding() bool {
	const decoding = 8 // for each byte, in the unit of Stage.Work
	var work int64
	for _, stage := range p.Stages {
		work += stage.Work()
	}
	return work >= decoding*int64(p.Input.Height*p.Input.Width*p.Input.PixelBytes())
}

// hasFrames reports whether INPUT or OUTPUT is a video.
func (s *Stack) hasFrames() bool { return s.framesAxis() != nil || s.Out.Segments != nil }

// framesAxis returns nil unless the planes of INPUT are the frames of a video.
func (s *Stack) framesAxis() *metadata.Coordinates {
	series := s.Input.Series
	if len(series) != 1 || series[0].T.Video() == nil || len(series[0].T.Coordinates.Values) != s.Input.Count {
		return nil
	}
	return series[0].T.Coordinates
}

// RowsTogether returns about how many rows of the result are decoded together: a turn, or the frames from one key frame
// to the next.
func (s *Stack) RowsTogether() int {
	if !s.hasFrames() {
		return s.Order.Turn()
	}
	rows := s.Order.Len() / len(s.Order.Units(rowset.Set{{Hi: s.Order.Len()}}))
	if s.Order.Divisible { // most of their time is that of the code, which is not repeated
		return max(s.Order.Turn(), rows/8)
	}
	return rows
}

// regionForm returns the form of a plane's regions, for chunks of OUTPUT of the given height.
func (p *Image) regionForm(chunk int) regions.Form {
	f := regions.Form{Height: p.Output.Height, RowBytes: p.Output.Width * p.Output.PixelBytes(), Step: p.Output.Height}
	if p.Streams() {
		// Each turn computes its halo again.
		f.Step = min(f.Step, (max(minTurnRows, 8*tilesize.Halo(p.Stages[0]))+chunk-1)/chunk*chunk)
	}
	return f
}

// minTurnRows is the least number of rows for which a pipeline is worth making.
const minTurnRows = 64

// Streams reports whether some rows of the result cost only their share of the whole.
func (p *Image) Streams() bool { return len(p.Stages) == 1 && p.Direct && !p.RunsCode() }

// OutputFrom returns Output for the process that completes it. in is the open input.
func (p *Image) OutputFrom(in *raster.Reader) raster.Output {
	out := p.Output
	if p.Stack == nil {
		return out
	}
	whole := *out.Stack
	whole.Input = in.Stack()
	whole.Meta = func(plane int) (metadata.Metadata, error) {
		plane = p.Stack.Source(plane)
		r, err := whole.Input.Described(plane)
		if err != nil {
			return metadata.Metadata{}, err
		}
		defer r.Close()
		own, info := *p.Stack.Plane(plane), r.Info()
		info.Width, info.Height = info.FullSize()
		info.Meta.Varying = p.Input.Meta.Varying
		own.carry(info)
		return own.Output.Meta, nil
	}
	out.Stack = &whole
	return out
}

// Tall returns an image whose only stage has so many rows, which stand for those of several planes or sections. It can
// only be planned.
func (p *Image) Tall(width, rows int) *Image {
	tall, shape := *p, kernels.Shape{Width: width, Height: rows, Channels: p.Output.PixelBytes()}
	tall.Stages, tall.First = []kernels.Stage{{In: shape, Out: shape}}, 0
	tall.Direct, tall.Chunks = true, chunkrows.Grid{}
	tall.table = nil
	return &tall
}

// AddPasses gives a Tall image of a stack a stage for each pass of a volume before the last one, and the volume's table.
func (p *Image) AddPasses(v *Volume) {
	s := p.Stack
	if s.HasVolumeTables() {
		p.Input, p.table = s.Plane(v.In[0]).Input, s.labelPlacementIn(v)
		p.Input.Stack = s.Input
	}
	for i := range len(v.Passes) - 1 {
		p.Stages = slices.Insert(p.Stages, i, s.tallStage(v, i))
	}
}

// DescribedBy returns a copy of the image with the metadata of a plane of INPUT.
func (p *Image) DescribedBy(planes *raster.Stack, plane int) (*Image, error) {
	described, err := planes.Described(plane)
	if err != nil {
		return nil, err
	}
	defer described.Close()
	own, in := *p, described.Info()
	own.Input.Image, own.Input.WithBands = in.Image, in.WithBands
	own.Input.Properties, own.Input.Zones = in.Properties, in.Zones
	own.Input.Width, own.Input.Height = p.Input.Width, p.Input.Height
	return &own, nil
}
