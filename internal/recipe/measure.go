package recipe

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe/objects"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Measures reports whether the job only measures the objects that its one partner numbers.
func (r Recipe) Measures() bool { return r.OnlyTable() && len(r.Ops) == 0 }

// addNames has the name of each bit of Recipe.Add.
var addNames = []string{"median", "shape", "histogram", "id"}

func parseAdd(s string) (all objects.Extras, _ error) {
	for name := range strings.SplitSeq(s, ",") {
		name = strings.TrimSpace(name)
		if i := slices.Index(addNames, name); i >= 0 {
			all |= 1 << i
		} else if name != "" {
			return 0, option.Errorf("add", " %.20q: use any of %s, with commas between them", name, notice.Enumerate(addNames))
		}
	}
	return all, nil
}

func addText(all objects.Extras) string {
	var names []string
	for i, name := range addNames {
		if all&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, ",")
}

// either returns the Setting of a flag with two Words. The first sets the field, and the second is
// the default.
func either(flag option.Flag, at func(*Recipe) *bool) Setting {
	on := flag.Words[0]
	return field(flag, at, func(s string) (bool, error) {
		if !slices.Contains(flag.Words, s) {
			return false, option.Errorf(flag.Name, " %.20q: use %s or %s", s, flag.Default, on)
		}
		return s == on, nil
	}, func(bool) string { return on })
}

// measureStages returns the stages of a job that Measures.
func measureStages(in kernels.Shape, p kernels.Pixel, with kernels.Partners, add objects.Extras) ([]kernels.Stage, error) {
	if len(with) != 1 {
		return nil, errors.New("measuring needs one file of labels")
	}
	if n := with[0].Bands; n != 1 {
		remedy := "take it out with 'halorun convert --bands N LABELS labels.tif'"
		if p.Bands(with.Without(in)) == 1 {
			remedy = "IMAGE has one, so swap the two if they are in the wrong order, or " + remedy
		}
		return nil, fmt.Errorf("LABELS has %d bands, but needs one with the numbers of the objects; %s", n, remedy)
	}
	if n := p.Bands(with.Without(in)); n != 1 && add&objects.Histogram != 0 {
		return nil, option.Errorf("add", "=histogram needs one band of classes, but IMAGE has %d; choose one with option bands=N", n)
	}
	return []kernels.Stage{kernels.MeasuringStage(in, p)}, nil
}

// measureVolumes gives a job that Measures its Volumes, if IMAGE and LABELS both have them. Otherwise, and with option
// page=all, each plane is measured by itself.
func (s *Stack) measureVolumes(o raster.Options) (notices notice.List, _ error) {
	if o.Planes == raster.AllPlanes || !s.Input.WithAlongZ || s.findVolumes() != nil {
		s.Volumes = nil
		return nil, nil
	}
	for _, form := range s.Forms {
		form.Stages[0].OverVolume = true
	}
	if s.Input.Series[0].Guessed {
		notices.Add(notice.Of("the pages of IMAGE are measured as one volume, although the file does not name their axis").
			Use("page=all", "{} measures each plane by itself"))
	}
	return notices, s.describeVolumes()
}

// measuringNotices returns what a job that Measures says about the metadata of its input.
func (p *Image) measuringNotices(info raster.Info) (notices notice.List) {
	if !p.Stages[0].Measures() {
		return nil
	}
	if p.HasTable() && p.table.add&objects.IDs != 0 && !info.Properties.HasIDs() {
		notices.Add(notice.Idle.Of("option add=id has no effect: LABELS has no features with ids"))
	}
	if slices.ContainsFunc(info.Bands, metadata.Meaning.IsScaled) {
		notices.Add(notice.Of("the table has the stored numbers of IMAGE, although its bands have a scale or an offset").
			Use("unscale", "{} applies them"))
	}
	if text := renumberedChannels(info); text != "" {
		notices.Addf("columns of channels with the same name are numbered in the chosen order: %s", text)
	}
	if looksSwapped(p.Input) {
		notices.Add(notice.Of("IMAGE looks more like labels than LABELS does").
			Advise("if they are swapped, run 'halorun measure IMAGE LABELS TABLE' in this order"))
	}
	return notices
}

// renumberedChannels lists the columns whose names end in another number than that of their channel in the file.
func renumberedChannels(info raster.Info) string {
	var all []string
	names, stored := info.Names(), info.Meta.Derivation.Bands
	l := objects.Layout{Bands: min(len(names), len(stored)), Names: names}
	for i, name := range l.BandNames() {
		if name != names[i] && strings.HasSuffix(name, fmt.Sprint("_", i+1)) && stored[i].From != i {
			all = append(all, fmt.Sprintf("mean_%s has channel %d", name, stored[i].From+1))
		}
	}
	return strings.Join(all, ", ")
}

// looksSwapped reports whether only IMAGE is marked as labels, or has their usual type beside the 16 bits of a camera.
func looksSwapped(image raster.Info) bool {
	labels := image.With[0]
	wide := image.Channels == 1 && !image.Type.IsFloat() && image.Type.Bytes() >= 4
	return !labels.Labels && (image.HasLabels() || wide && labels.Type == dtype.Uint16 && !image.IsMap())
}
