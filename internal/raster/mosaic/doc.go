// Package mosaic is the source of a VRT: it paints each box from the files that touch it, as GDAL does.
//
//	member ─► view.Sampler ─► brushes ─► planes ─► step
//
// A member is opened when it is first needed, through Formats. A layer that only copies is decoded straight into its
// plane, and a plane that needs no step is the caller's box.
package mosaic
