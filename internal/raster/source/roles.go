package source

import (
	"halorun/internal/metadata"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// setRoles gives the stored bands the roles that their layout states.
func (h *Header) setRoles() {
	switch l := h.Stored; {
	case h.Kind == metadata.Labels, l.Palette != nil && !l.Intensities:
		h.SetRoles(0, metadata.Class)
	case l.Colours == 4:
		h.SetRoles(0, metadata.Cyan, metadata.Magenta, metadata.Yellow, metadata.Black)
	case l.BeginsWithRGB, l.Colours == 3 && !l.NotRGB && l.Model == nil:
		h.SetRoles(0, metadata.Red, metadata.Green, metadata.Blue)
	}
	if band := h.Stored.Alpha; band > 0 {
		h.SetRoles(band-1, metadata.Alpha)
	}
}

// white returns Image.White for the samples that a step makes of a layout.
func (h *Header) white(l samples.Layout, s *samples.Step) float64 {
	white := h.White
	if l.White > 0 {
		white = l.White
	} else if l.Type == dtype.Uint16 && l.Bits < 16 {
		white = float64(int(1)<<l.Bits - 1)
	}
	asStored := s.Type == l.Type && s.Gain == 1 && s.Offset == 0 && !s.Converted && !l.Stretched && l.Palette == nil
	if !asStored || l.Bits < 8 || h.HasLabels() || l.Type.IsSigned() || white >= l.Type.White() {
		return 0
	}
	return white
}
