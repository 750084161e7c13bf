// Package files writes files that are either complete or absent: a Pending file has a temporary
// name until it is complete. The package also locks files, reserves disk space for them, and opens
// streams such as FIFOs, whose reader may never come.
//
// A draft is a result under its temporary name. A Swap gives a draft that is a folder its final
// name.
//
// A shared folder may answer from this host's cache. Code that deletes a file, or takes work for
// finished, asks with Stat or Refresh. docs/hosts/shared-folders.md has the rules. A mounted bucket can do
// even less; see Mount.
package files
