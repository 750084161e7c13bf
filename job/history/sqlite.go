package history

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"golang.org/x/sys/unix"
	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/launcher/jobs"
)

const (
	// appID is the application_id of our databases: "halo" in ASCII.
	appID = 0x68616c6f
	// busyTime limits the wait for another process that writes.
	busyTime = 5 * time.Second
	// readerBusyTime replaces busyTime while a command that reads the history delivers spools.
	readerBusyTime = 100 * time.Millisecond
)

// Default returns this user's default database on this machine, next to the folder of resumable
// jobs.
func Default() (Target, error) {
	state, err := stateFolder()
	return Target{kind: "sqlite", path: filepath.Join(state, "history.db"), own: true}, err
}

// stateFolder returns the folder for the program's state.
func stateFolder() (string, error) {
	root, err := jobs.Root()
	if err != nil {
		return "", errors.New("no folder for the history of jobs: neither XDG_STATE_HOME nor HOME is set")
	}
	return filepath.Dir(root), nil
}

func fileTarget(path string) (Target, error) {
	abs, err := platform.Abs(path)
	return Target{kind: "sqlite", path: abs}, err
}

func openSQLite(ctx context.Context, t Target, warn func(string)) (*sqlStore, error) {
	if !t.check {
		if s, err := tryOpen(ctx, t); !isCorrupt(err) {
			return s, err
		}
	}
	if !t.own && !isOurs(t.path) {
		return nil, ErrForeign
	}
	aside, moved, err := setAside(ctx, t)
	if err != nil {
		return nil, err
	}
	if moved && warn != nil {
		warn(fmt.Sprintf("the history in %s was damaged; it was moved to %s, and a new one is used", t.path, aside))
	}
	return tryOpen(ctx, t)
}

func tryOpen(ctx context.Context, t Target) (*sqlStore, error) {
	if t.own {
		if err := os.MkdirAll(filepath.Dir(t.path), 0o700); err != nil {
			return nil, err
		}
	}
	// Create the file here, since SQLite gives its other files the same permissions.
	f, err := os.OpenFile(t.path, os.O_RDWR|os.O_CREATE|unix.O_NONBLOCK, 0o600)
	readOnly := isForbidden(err)
	if readOnly {
		f, err = os.OpenFile(t.path, os.O_RDONLY|unix.O_NONBLOCK, 0)
	}
	if err != nil {
		return nil, err
	}
	st, err := f.Stat()
	f.Close()
	if err == nil && !st.Mode().IsRegular() {
		err = errors.New("not a regular file")
	}
	if err != nil {
		return nil, err
	}
	noLocks := platform.LacksLocks(t.path)
	db, err := connectSQLite(ctx, t.path, readOnly, noLocks)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(1)
	s := &sqlStore{db: db, path: t.path, file: st, readOnly: readOnly, dialect: dialect{
		contains: containsInSQLite, vacuum: "VACUUM",
		size: "SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size",
	}}
	// Only a new database needs the transaction, which waits for other writers.
	var ready bool
	err = db.QueryRowContext(ctx, "SELECT user_version = $1 AND application_id = $2 FROM pragma_user_version, pragma_application_id", schema, appID).Scan(&ready)
	if err == nil && !ready {
		err = inTransaction(ctx, db, func(tx *sql.Tx) error { return s.prepare(ctx, tx) })
	}
	if err != nil {
		db.Close()
		return nil, err
	}
	if readOnly {
		return s, nil
	}
	journal := "WAL"
	if disk, _ := platform.DiskAt(t.path); noLocks || disk.Remote {
		journal = "TRUNCATE" // WAL needs shared memory, which needs locks and a single machine
	}
	// The change needs exclusive access. If other processes use the database, the mode is set
	// already or will be set next time.
	_, _ = db.ExecContext(ctx, "PRAGMA journal_mode = "+journal)
	return s, nil
}

// prepare creates the tables in a new database. The transaction keeps other writers out.
func (s *sqlStore) prepare(ctx context.Context, tx *sql.Tx) error {
	var version, app, others int
	for query, to := range map[string]*int{"PRAGMA user_version": &version, "PRAGMA application_id": &app, "SELECT count(*) FROM sqlite_master": &others} {
		if err := tx.QueryRowContext(ctx, query).Scan(to); err != nil {
			return err
		}
	}
	if app != appID && others > 0 {
		return ErrForeign
	}
	if err := s.make(ctx, tx, version); err != nil || version == schema {
		return err
	}
	_, err := tx.ExecContext(ctx, fmt.Sprintf("PRAGMA application_id = %d; PRAGMA user_version = %d", appID, schema))
	return err
}

var errDamaged = errors.New("the database is damaged")

// isCorrupt reports whether an error means that a database is damaged.
func isCorrupt(err error) bool {
	var e *sqlite.Error
	if !errors.As(err, &e) {
		return errors.Is(err, errDamaged)
	}
	code := e.Code() & 0xff // higher bits hold the extended code
	return code == sqlite3.SQLITE_CORRUPT || code == sqlite3.SQLITE_NOTADB
}

// isBusy reports whether an error means that another process has locked an SQLite database.
func isBusy(err error) bool {
	lite, ok := errors.AsType[*sqlite.Error](err)
	return ok && lite.Code()&0xff == sqlite3.SQLITE_BUSY
}

// setBusyTime limits SQLite's wait for other writers.
func (s *sqlStore) setBusyTime(d time.Duration) {
	_, _ = s.db.Exec(fmt.Sprint("PRAGMA busy_timeout = ", d.Milliseconds())) // any limit gives right answers
}

// isForbidden reports whether an error means that writing is not permitted.
func isForbidden(err error) bool {
	var lite *sqlite.Error
	var server *pgconn.PgError
	var mongodb mongo.ServerError
	switch {
	case errors.As(err, &lite):
		return lite.Code()&0xff == sqlite3.SQLITE_READONLY
	case errors.As(err, &server):
		// insufficient_privilege, read_only_sql_transaction
		return server.Code == "42501" || server.Code == "25006"
	case errors.As(err, &mongodb):
		return mongodb.HasErrorCode(13) // Unauthorized
	}
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, unix.EROFS)
}

// isOurs reports whether a file, however damaged, begins like our databases.
func isOurs(path string) bool {
	head := header(path)
	return bytes.HasPrefix(head[:], []byte("SQLite format 3\x00")) && binary.BigEndian.Uint32(head[68:]) == appID
}

// header returns the first bytes of a database. Bytes that cannot be read are 0.
func header(path string) (head [72]byte) {
	if f, err := os.Open(path); err == nil {
		_, _ = f.ReadAt(head[:], 0)
		f.Close()
	}
	return head
}

// setAside renames a damaged database, unless another process has just done so. The lock file
// stays, since other processes may wait for its lock.
func setAside(ctx context.Context, t Target) (aside string, moved bool, err error) {
	lock, err := os.OpenFile(t.path+".repair", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return "", false, err
	}
	defer lock.Close()
	for {
		err := platform.Lock(lock)
		if err == nil {
			break
		}
		if !errors.Is(err, platform.ErrLocked) {
			return "", false, err
		}
		if !sleep.For(ctx, 10*time.Millisecond) {
			return "", false, ctx.Err()
		}
	}
	s, err := tryOpen(ctx, t)
	if err == nil {
		err = s.check(ctx)
		s.Close()
	}
	if !isCorrupt(err) {
		return "", false, err
	}
	aside = fmt.Sprintf("%s.damaged-%s", t.path, time.Now().Format("20060102T150405.000"))
	// the database last: if this is interrupted, the database is found damaged again
	for _, end := range []string{"-wal", "-shm", "-journal", ""} {
		if err := os.Rename(t.path+end, aside+end); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", false, err
		}
	}
	return aside, true, nil
}

// check searches the whole database for damage.
func (s *sqlStore) check(ctx context.Context) error {
	var result string
	if err := s.db.QueryRowContext(ctx, "PRAGMA quick_check(1)").Scan(&result); err != nil {
		return err
	}
	if result != "ok" {
		return errDamaged
	}
	return nil
}
