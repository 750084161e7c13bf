package raster

import (
	"cmp"
	"slices"
	"strings"

	"halorun/internal/metadata"
	"halorun/internal/option"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/kernels/projection"
)

// ParseProject checks a value of Options.Project, which is [AXIS:]METHOD.
func ParseProject(s string) (string, error) {
	if _, method := view.SplitProject(s); !projection.IsMethod(method) {
		return "", option.Errorf("project", " %.20q: use %s; z: or t: before it names the axis", s, projection.Listed)
	}
	return s, nil
}

// UsualAxis returns the axis of a projection that names none.
func (o Options) UsualAxis(all ...metadata.Series) string {
	named := o.Along + o.Axes
	if named == "" || strings.Contains(named, "z") || slices.ContainsFunc(all, func(s metadata.Series) bool { return s.Z.Size > 1 }) {
		return "z"
	}
	return "t"
}

// projected returns the view of Options.Project.
func (f File) projected(from source.Planes, o Options) (source.Planes, error) {
	all := from.Arranged()
	if all.Count == 1 && f.Reads.Pages.Count == nil && f.Name != ByReader && o.Axes == "" && o.Along == "" {
		return nil, option.Errorf("project", " works only with the pages of a TIFF or Zarr, not with %s; "+
			"option axes names the planes of an array; option stack joins files", f.Title)
	}
	if o.reducesTime(all) {
		var err error
		if from, _, err = view.Pages(from, 1, all.Count, o.Times); err != nil {
			return nil, err
		}
	}
	return view.Project(from, o.Project, o.UsualAxis(all.Series...))
}

// reducesTime reports whether Project works along t. a has the planes before or after it.
func (o Options) reducesTime(a *Arrangement) bool {
	axis, _ := view.SplitProject(o.Project)
	return o.Project != "" && !a.Projected && cmp.Or(axis, o.UsualAxis(a.Series...)) == "t"
}

// ResultAxes returns the value for Output.Axes: Axes, without the one that a projection removes.
func (o Options) ResultAxes() string {
	axis, _, named := strings.Cut(o.Project, ":")
	switch {
	case o.Project == "":
		return o.Axes
	case named:
	case strings.Contains(o.Along+o.Axes, "z"):
		axis = "z"
	default:
		axis = "t"
	}
	return strings.Replace(o.Axes, axis, "", 1)
}
