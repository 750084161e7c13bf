package history

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/connstring"
)

// schema is the version of the database schema.
const schema = 1

// NewerError means that a newer version of the program created the database.
type NewerError struct{ Schema int }

func (e *NewerError) Error() string {
	return fmt.Sprintf("created by a newer version of Halorun (schema %d; this version supports %d)", e.Schema, schema)
}

// ErrForeign means that a file is not a history of this program. The file is left unchanged.
var ErrForeign = errors.New("not a database of Halorun; left unchanged")

// Store keeps attempts and their entries. Its methods are safe for concurrent use, and several
// processes may use one database.
type Store interface {
	// Add adds entries and creates or updates their attempts, which must be distinct. Existing
	// entries stay as they are, and so does an attempt that has more entries already. The updates
	// share their round trips to a server.
	Add(ctx context.Context, updates ...Update) error
	// Attempts returns the matching attempts, latest first.
	Attempts(ctx context.Context, q Query) ([]*Attempt, error)
	// Entries returns at most limit entries of an attempt, in order, after the one with the given
	// number.
	Entries(ctx context.Context, run string, after int64, limit int) ([]Entry, error)
	// MarkKilled sets the state of running attempts to Killed if they were last seen before the
	// given time, except for some runs.
	MarkKilled(ctx context.Context, since time.Time, except []string) error
	// Remove deletes attempts and their entries.
	Remove(ctx context.Context, runs []string) error
	// Size returns the size of the history in bytes.
	Size(ctx context.Context) (int64, error)
	// Compact frees the space of deleted attempts.
	Compact(ctx context.Context) error
	Close() error
}

// Update is an attempt with its new entries.
type Update struct {
	Attempt *Attempt
	Entries []Entry
}

// Query selects attempts. Zero fields select everything.
type Query struct {
	Latest       bool     // only the latest attempt of each job
	IDs          []string // of jobs or attempts
	States       []string
	Since, Until time.Time // start time; Until is excluded
	Text         string    // found in the attempt or in one of its entries, ignoring case
	Limit        int
	Reports      bool // include the reports
}

// Target is a database, as --log-db names it.
type Target struct {
	kind string // sqlite, postgres or mongodb
	path string // of sqlite
	uri  string // of other databases, with the password
	own  bool   // the default database
	// check requests a search for damage when the database is opened.
	check bool
}

// ParseTarget parses the value of --log-db: postgres://…, mongodb://…, sqlite:PATH or a path.
func ParseTarget(text string) (Target, error) {
	scheme, _, isURI := strings.Cut(text, "://")
	switch {
	case text == "":
		return Target{}, errors.New("missing name of a database")
	case slices.Contains([]string{"postgres", "postgresql"}, scheme) && isURI:
		t := Target{kind: "postgres", uri: text}
		_, err := pgx.ParseConfig(text)
		return t, t.mistake(err)
	case scheme == "mongodb" && isURI:
		t := Target{kind: "mongodb", uri: text}
		_, err := connstring.ParseAndValidate(text)
		return t, t.mistake(err)
	case scheme == "mongodb+srv" && isURI: // only a DNS lookup could check more
		return Target{kind: "mongodb", uri: text}, nil
	case isURI && !strings.ContainsAny(scheme, "/."):
		return Target{}, fmt.Errorf("%q: unsupported database; use postgres://…, mongodb://… or sqlite:PATH", Redact(text))
	case strings.Contains(text, "password="):
		return Target{}, errors.New("name the database as postgres://USER@HOST/NAME, mongodb://… or sqlite:PATH")
	}
	path := strings.TrimPrefix(text, "sqlite:")
	if path == "" {
		return Target{}, errors.New("sqlite: missing path of the database")
	}
	t, err := fileTarget(path)
	if _, statErr := os.Stat(filepath.Dir(t.path)); err == nil && errors.Is(statErr, fs.ErrNotExist) {
		err = fmt.Errorf("the folder of %s is missing", path)
	}
	return t, err
}

// mistake returns an error about the database's name, without its password.
func (t Target) mistake(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %s", t, t.scrub(err.Error()))
}

// String returns the name of the database, without its password.
func (t Target) String() string {
	if t.kind == "sqlite" {
		return t.path
	}
	return Redact(t.uri)
}

// Open opens a database and creates missing tables. Errors name the database. Open calls warn if it
// replaces a damaged database.
func Open(ctx context.Context, t Target, warn func(string)) (s Store, err error) {
	switch t.kind {
	case "postgres":
		s, err = openPostgres(ctx, t.uri)
	case "mongodb":
		s, err = openMongo(ctx, t.uri)
	default:
		s, err = openSQLite(ctx, t, warn)
	}
	if err != nil {
		return nil, t.about(err)
	}
	return s, nil
}

// about returns an error in one line that names this database, without its password.
func (t Target) about(err error) error {
	if err == nil {
		return nil
	}
	text := err.Error()
	switch {
	case isBusy(err):
		text = fmt.Sprintf("locked by another process for more than %v; try again", busyTime)
	case strings.Contains(text, topology): // followed by the state of all servers
		before, after, _ := strings.Cut(text, topology)
		if i := strings.LastIndex(after, "Last error: "); i >= 0 {
			after, _, _ = strings.Cut(after[i+len("Last error: "):], " }")
			before += ": " + after
		}
		text = before
	}
	return &storeError{fmt.Sprintf("history in %s: %s", t, t.scrub(text)), err}
}

// topology precedes the description of all servers in errors of MongoDB's driver.
const topology = ", current topology:"

// storeError is an error whose text has no password.
type storeError struct {
	text string
	err  error
}

func (e *storeError) Error() string { return e.text }
func (e *storeError) Unwrap() error { return e.err }

// Filter selects entries of an attempt.
type Filter struct {
	Level slog.Level
	Rank  *int // nil selects all ranks and the launcher
}

// Wants reports whether the filter selects an entry.
func (f Filter) Wants(e *Entry) bool {
	return e.Level >= f.Level && (f.Rank == nil || e.Rank != nil && *e.Rank == *f.Rank)
}

// IsFile reports whether the database is a file.
func (t Target) IsFile() bool { return t.kind == "sqlite" }
