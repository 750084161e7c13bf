package kernels

var _ = register(Definition{
	Name: "heatmap", Order: 12, Label: "Heat map", Group: groupFilters, Aliases: []string{"hm"}, Doc: "converts to grey, then to the colours of the map JET (applyColorMap)", Border: BorderNone, colours: true,
	Summary: "show grey levels from blue to red",
	notice:  missedRange,
	Build:   func(a Args, channels int) ([]Op, error) { return inColourMap(a, channels, "jet"), nil },
})
