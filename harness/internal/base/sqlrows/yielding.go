package sqlrows

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
)

// ShortLockTimeout ends a wait long before the server looks for a deadlock, which it might resolve by aborting the other transaction.
const ShortLockTimeout = "set local lock_timeout = '50ms'"

// QueryYielding is Query for a read of the catalog that locks tables, as pg_get_viewdef and pg_partition_tree do. Such a query holds
// some locks while it waits for others, and can deadlock with a migration. So it gives up all of them, and begins again, for up to
// ten minutes. The session must be outside of a transaction.
func QueryYielding(ctx context.Context, conn *pgconn.PgConn, sql string, parameters ...[]byte) ([]Row, error) {
	const patience, pause, lockNotAvailable = 10 * time.Minute, 500 * time.Millisecond, "55P03"
	for began := time.Now(); ; {
		if err := conn.Exec(ctx, "begin read only; "+ShortLockTimeout).Close(); err != nil {
			return nil, err
		}
		rows, err := Query(ctx, conn, sql, parameters...)
		err = cmp.Or(err, conn.Exec(context.WithoutCancel(ctx), "rollback").Close())
		answer, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || answer.Code != lockNotAvailable || time.Since(began) > patience || !pace.Sleep(ctx, pause) {
			return rows, err
		}
	}
}
