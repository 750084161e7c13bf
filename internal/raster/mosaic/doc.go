// Package mosaic is the source of a VRT: it paints each box from the files that touch it, as GDAL does.
//
//	member ─► view.Sampler ─► brushes ─► planes ─► step
//
// A member is opened when it is first needed, through Formats. A layer that only copies is decoded straight into its
// plane, and a plane that needs no step is the caller's box.
//
// # Terms
//
// A member is a file to which the VRT refers. It is decoded in cells, which are areas of about one
// chunk. A layer places a rectangle of a member on the mosaic; later layers cover earlier ones. A
// pick says which band of the member goes to which band of the mosaic, and a brush paints those
// samples. A plane is a buffer for one band, for all bands, or for the mask; it is not a plane of a
// stack. The step (samples.Step) converts the planes to the samples that were requested.
package mosaic
