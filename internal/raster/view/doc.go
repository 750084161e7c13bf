// Package view has sources over sources. None of them knows a format.
//
// A source (source.Source) delivers the pixels of one plane, which is a two-dimensional part of an
// image. A view is a source that computes its pixels from other sources. A partner is another
// input, which is read on the pixel grid of INPUT.
//
// These choose or combine the planes of a stack:
//
//	stored planes ─► Series ─► ChannelsAsBands ─► Resliced ─► Project ─► Pages
//
// These change one plane:
//
//	plane ─► Upright ─► SRGB ─► Level ─► Alignment.Onto ─► WithPartners or Mask
//
// Resliced also gives a partner that is a scan the axes of INPUT. Tall and Join read a whole stack as one plane.
//
// A view owns the sources under it, and closes them. It fills a box part by part, along the chunks of those sources
// (source.Box.Assemble). If its pixels lie on another grid, a Sampler does that, and a Spill keeps each decoded chunk until
// all its pixels are used.
package view
