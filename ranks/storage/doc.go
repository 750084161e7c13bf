// Package storage is the boundary between Halorun and the places where files lie. It knows no pixels.
//
//	Store ─┬─ Open ────► Object: Stat, ReadAt
//	       ├─ Create ──► Target: Commit or Abort     by the one process that owns the job
//	       │               │ Draft
//	       ├─ Write ◄──────┘──► Writer: WriteAt      by any processes, in any order
//	       └─ List
//
// Package local has the files of this host. Package storagetest has a store in memory, and tests these
// laws on any store:
//
//   - Every range of an object can be read, by several goroutines. A missing object is an fs.ErrNotExist.
//   - An open object never delivers bytes of a later commit. Each commit makes another version.
//   - The content of a target does not depend on the order of its parts, or on who writes them how often.
//   - Until Commit, the name has its former content or none. Abort leaves nothing.
//   - A draft outlasts the process that created it, and can be resumed.
//   - An object of many files never looks complete with files of two commits. Its former version is replaced
//     only as Folder allows, and is not lost if the process is killed meanwhile.
//   - A listing is sorted. Drafts have hidden names in it, or are left out.
//   - After its context has ended, a call fails and changes nothing. Only Abort still works.
package storage
