// Package journal is an append-only log of small records in a file. One process appends records;
// any process can read them, even while the file grows.
//
//	Open ──► Log: Append, Sync
//	NewReader ──► Reader: Next, Next, … until it returns nil; later calls return newer records
//
// A record is a payload of up to 1 MiB, in any format that its writer and reader agree on. Numbers
// are little-endian:
//
//	 0  magic   u32
//	 4  length  u32 (of the payload)
//	 8  sum     u64 (xxh64 of the payload)
//	16  seal    u64 (xxh64 of bytes 0–15, seeded by the job and the offset in the file)
//	24  payload
//
// The seal proves that a record is complete, belongs to this job and stands where it was written. A
// Reader returns each record exactly as it was appended, or not at all. It skips damaged records
// and those that a dying process left incomplete, and still finds the records after them. An
// appended record survives the end of its process; after a Sync it also survives a crash of the
// host.
package journal
