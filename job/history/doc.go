// Package history records each attempt at a job in a database: its outcome, events and messages.
//
//	launcher:                    observe.Board ──► Recorder ──► spool file
//	launcher or another command: spool file ──► courier ──► Store (SQLite, PostgreSQL, MongoDB)
//
// A job never waits for a database. Its Recorder appends lines of JSON to a private file, the
// spool; each attempt has its own. A courier copies the spools into the Store. It runs in the job
// itself, if the job takes longer than a second or the user named a database, and in every command
// that reads the history. So a short job does not even open the database, and lines that could not
// be delivered, because the database was locked, down or damaged, wait for the next courier.
// A job that ends before a named database has answered leaves its spool to a courier process.
// Entries are numbered by their line in the spool, so delivering them twice is harmless.
//
// The launcher locks its spool as long as it lives. A spool without a lock and without an end
// belongs to a launcher that was killed. For databases that other machines read, a running job
// regularly updates its time "seen".
//
// The ledger of package jobs decides which jobs can be resumed. The history is only an index;
// deleting it loses no resumable job.
package history
