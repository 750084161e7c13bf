package history

import (
	"context"
	"database/sql"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// advisory is the key of PostgreSQL's advisory lock for creating the schema: "halorun" in ASCII.
const advisory = 0x68616c6f72756e

// connectTime limits the wait for a server, unless the URI sets a limit.
const connectTime = 10 * time.Second

func openPostgres(ctx context.Context, uri string) (*sqlStore, error) {
	config, err := pgx.ParseConfig(uri)
	if err != nil {
		return nil, err
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTime
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec // works with connection poolers, too
	if config.RuntimeParams["application_name"] == "" {
		config.RuntimeParams["application_name"] = "halorun"
	}
	db := stdlib.OpenDB(*config)
	db.SetMaxOpenConns(1)
	s := &sqlStore{db: db, dialect: dialect{
		// PostgreSQL's autovacuum does it
		contains: containsInPostgres, size: "SELECT coalesce(sum(bytes), 0)::bigint FROM halorun_attempts", vacuum: "SELECT 1",
	}}
	if err := inTransaction(ctx, db, func(tx *sql.Tx) error { return s.prepareServer(ctx, tx) }); err != nil {
		db.Close()
		return nil, err
	}
	return s, nil
}

// prepareServer creates missing tables. Processes that do so at the same time wait for the lock.
func (s *sqlStore) prepareServer(ctx context.Context, tx *sql.Tx) error {
	var there bool
	// to_regclass would not do: it caches that a table was missing before the lock.
	const seen = "SELECT EXISTS (SELECT FROM pg_catalog.pg_class WHERE relname = 'halorun_schema' AND pg_table_is_visible(oid))"
	if err := tx.QueryRowContext(ctx, seen).Scan(&there); err != nil {
		return err
	}
	if !there {
		if _, err := tx.ExecContext(ctx, "SELECT pg_advisory_xact_lock($1)", int64(advisory)); err != nil {
			return err
		}
		if err := tx.QueryRowContext(ctx, seen).Scan(&there); err != nil {
			return err
		}
	}
	version := 0
	if there {
		if err := tx.QueryRowContext(ctx, "SELECT max(version) FROM halorun_schema").Scan(&version); err != nil {
			return err
		}
	}
	if err := s.make(ctx, tx, version); err != nil || version == schema {
		return err
	}
	if _, err := tx.ExecContext(ctx, "CREATE TABLE halorun_schema (version INTEGER NOT NULL)"); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, "INSERT INTO halorun_schema VALUES ($1)", schema)
	return err
}
