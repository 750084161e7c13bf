// Package listing finds the images of a job with many images, and names their outputs. It runs only
// in the launcher. Its results are the entries that a folder.Dispatcher deals out to ranks.
//
//	a folder    Search.Walk    ─┐
//	a pattern   Search.Glob    ─┼─► Catalog.Prefetch ──► Lister.Add ──► folder.Entry
//	a prefix    Catalog.Prefix ─┤   describes the        names the output by a Pattern,
//	a list      Catalog.Read   ─┘   next inputs          and asks a Pairing for partners
//
// Each of the four searches calls a Find with the path and the relative name of an image. Omitted
// counts the files that a search leaves out.
//
// A Catalog describes several addresses at a time, but passes them on in their order (sequence.go).
// So ranks can work while the listing goes on. An image may have many files (links.go). For an
// OME-TIFF in several files, the first file in the list stands for all.
//
// A pattern with named parts is a Grouping. It sorts the files that a search finds into groups
// (groups.go), each of which is one image with the path of a pattern. Its entry has only the names
// of the files (stacked.go).
//
// A Lister ensures that no two images have the same output, and that no output replaces an input.
// If two images would get the same name, one of them gets a longer name (claims.go).
//
// A partner is a further input that belongs to an image, such as its mask. A Pairing makes the
// partner's name from that of the image (pairing.go, stars.go).
//
// An address is the URL of an object in a store or on the web, as opposed to a local path. To
// describe an input is to find its size, its version and its files.
package listing
