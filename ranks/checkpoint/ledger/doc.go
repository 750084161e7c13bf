// Package ledger is the durable record of finished tiles. After a crash, a job redoes only the
// tiles that are missing from it.
//
// The ledger of a job on a host is a folder. Each process appends to its own segment files there;
// any process can read all of them:
//
//	Create ──► Writer: Add, AddInput, Sync         FOLDER/NAME.0001.seg, FOLDER/NAME.0002.seg, …
//	Segments, Open ──► Segment: Entries, Inputs, Read
//
// A segment is a header, then records. Numbers are little-endian.
//
//	┌────────┬────────┬─────────────────┬────────┬────────┬───
//	│ header │ record │ payload         │ record │ record │ …
//	└────────┴────────┴─────────────────┴────────┴────────┴───
//
//	header                          record
//	 0  magic    8 bytes             0  magic    u32    32  rowBytes    u64
//	 8  version  u32, then 0 as u32  4  kind     u32    40  sum         u64 (xxh64 of the rows)
//	16  job      32 bytes            8  stage    u64    48  length      u64 (of the payload)
//	48  sum      u64 (of 0–47)      16  lo       u64    56  payloadSum  u64
//	                                24  hi       u64    64  seal        u64 (of 0–63)
//
// The payload of a tile is its rows, plain or compressed. It is empty if the rows are in the
// temporary output. The payload of an INPUT record is the checksums of row groups lo to hi. Rows
// are compressed with S2: it takes a third of the time of Zstandard's fastest level, and its output
// for labels is less than twice as large.
//
// The seal is the xxh64 of the record, seeded by the segment's header and the record's offset. It
// proves that the record belongs to this job and stands where it was written. Readers skip all
// bytes between sealed records, so a damaged record does not hide later ones.
//
// A stage from 2^40 on has the results of calls of user code, each as a tile of one row. Their payloads are discarded
// once their rows have records.
//
// The chunks and fragments of a pyramid are not records: each is a PageFile in the same folder.
//
// An added record survives the end of its process; after a Sync it also survives a crash of the
// host. Open returns each record exactly as it was written, or not at all, however the segment was
// damaged.
package ledger
