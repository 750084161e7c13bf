// Package lease is a lock that a silent holder loses. It is for a folder in an object store, or on a Disk.
//
//	FOLDER.json           Lease: who owns FOLDER, and the owner's description of it
//	FOLDER/owner-HOLDER   proves that the lease was not removed meanwhile
//
// FOLDER.json changes only by conditional writes. A holder that is silent for some periods loses the lease, and
// learns that from its next write.
package lease
