package history

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"time"
)

const (
	// folderLocks makes SQLite lock a database by creating the folder PATH.lock.
	folderLocks = "vfs=unix-dotfile"
	// staleLock is the age at which such a folder counts as left by a killed process.
	staleLock = time.Minute
)

// connectSQLite opens a database in the way that its file system allows.
func connectSQLite(ctx context.Context, path string, readOnly, noLocks bool) (*sql.DB, error) {
	if readOnly {
		how := "_pragma=query_only(1)&mode=ro"
		// In these cases SQLite would have to lock the database, create files next to it, or roll it
		// back. An immutable connection sees no changes, so History.Refresh connects again.
		if noLocks || usesWAL(path) && !hasContent(path+"-wal") || hasContent(path+"-journal") {
			how += "&immutable=1"
		}
		return connectWith(path, how)
	}
	how := "_pragma=synchronous(NORMAL)&_txlock=immediate"
	if noLocks {
		if err := prepareFolderLocks(ctx, path); err != nil {
			return nil, err
		}
		how += "&" + folderLocks
	}
	return connectWith(path, how)
}

func connectWith(path, how string) (*sql.DB, error) {
	name := url.URL{Scheme: "file", Path: path, RawQuery: fmt.Sprintf("_pragma=busy_timeout(%d)&%s", busyTime.Milliseconds(), how)}
	return sql.Open("sqlite", name.String())
}

// prepareFolderLocks removes a stale lock, and converts a database that was last used with file
// locks.
func prepareFolderLocks(ctx context.Context, path string) error {
	if st, err := os.Stat(path + ".lock"); err == nil && time.Since(st.ModTime()) > staleLock {
		_ = os.Remove(path + ".lock") // if it stays, the database is reported as locked
	}
	if !usesWAL(path) {
		return nil
	}
	if !isOurs(path) {
		return ErrForeign
	}
	// Only an exclusive connection reads a write-ahead log without shared memory.
	db, err := connectWith(path, "_pragma=locking_mode(EXCLUSIVE)&"+folderLocks)
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(ctx, "PRAGMA journal_mode = TRUNCATE")
	return err
}

// usesWAL reports whether a database has a write-ahead log, by the "read version" in its header.
func usesWAL(path string) bool { return header(path)[19] == 2 }

func hasContent(path string) bool {
	st, err := os.Stat(path)
	return err == nil && st.Size() > 0
}
