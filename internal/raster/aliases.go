package raster

import (
	"halorun/internal/metadata"
	"halorun/internal/raster/source"
)

// The callers of this package need these names of the packages source and metadata.
type (
	Info        = source.Info
	Request     = source.Request
	Scale       = source.Scale
	Reading     = source.Reading
	Arrangement = source.Arrangement
	StackInfo   = source.StackInfo
	Numbering   = source.Numbering
	Damage      = source.Damage
	InputError  = source.InputError
	Zones       = source.Zones
	Level       = metadata.Level
	PagesError  = metadata.PagesError
)
