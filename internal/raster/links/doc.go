// Package links handles images that consist of many files: a root file, and those to which it refers.
//
//	Survey ──► Set ─┬─ Open                 on the head, and where IsHere proves the same files
//	 the launcher   ├─ Fetch ◄──► Offer     elsewhere; the head passes on what a host lacks
//	                └─ Check                before the commit
//
// References are followed only for an image that has a Set. A server surveys nothing, so an upload cannot
// lead to other files.
//
// A file that was written after the survey is not read (pinned.go), so no checkpoint has work from it.
//
// A missing chunk of a Zarr stands for its fill value. So a file counts as missing only if the survey has not found it
// either (names.go). Otherwise it is out of sight: it is awaited for a while, and then the read fails.
//
// Every host reads files at addresses itself. Listings pin them by their ETags. Where that would take longer than the
// job, or on the web, the Set stays Partial, and modification times take their place.
//
// The root of an image whose planes are files lies in no store: the Set itself has that list.
//
// Each partner of a job (raster.With) has a Set of its own, even if it is one file; see Partner.
//
// The format says which files an image can refer to (raster.Scope). No others are opened or passed on.
package links
