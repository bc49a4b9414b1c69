package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/agent"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/internal/study/testbed"
	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/catalog"
)

// A phantomCopy is a copy on a scratch PhantomDB node, or on the user's disposable cluster. Backups make and restore it.
type phantomCopy struct {
	address string         // of server
	server  *pgconn.Config // to another database than the copy
	params  map[string]string

	scratch  *testbed.ScratchNode // nil on a disposable cluster
	settings testbed.NodeSettings // of the scratch node
	claim    *pgconn.PgConn       // of a disposable cluster
	backups  *agent.Host          // its directory has them, and goes even if this process is killed
}

func (p *phantomCopy) open(ctx context.Context, s *Source, o Options) (err error) {
	if !s.IsSuperuser {
		return fmt.Errorf("the copy is a backup, which needs a superuser: %s is none", s.UserSQL)
	}
	if p.params, err = inheritedSettings(ctx, s); err != nil {
		return err
	}
	if p.address, p.settings = s.address, o.Node; o.IsDisposable {
		if p.claim, err = s.claim(ctx); err != nil {
			return err
		}
	} else {
		o.Note("The copy ran on one node, without the replication and the round trips of a cluster.")
	}
	if err := p.start(ctx, s.Config); err != nil {
		return err
	}
	if len(s.tables) == 0 { // the database may exist only from its first table on
		if err := replaceCopy(ctx, p.server, workDatabase, "create database "+workDatabase); err != nil {
			return err
		}
		return Execute(ctx, p.server, "revoke all on database "+workDatabase+" from public")
	}
	return p.copyFrom(ctx, s.address, s.Database)
}

// start makes the directory for backups, and starts the node unless the copy has claimed a cluster. The node gets the roles of source.
func (p *phantomCopy) start(ctx context.Context, source *pgconn.Config) (err error) {
	if p.backups, err = agent.Start(ctx, agent.Spec{Name: agent.Local}); err != nil {
		return err
	}
	if p.claim == nil {
		if p.scratch, err = testbed.StartScratchNode(ctx, p.settings); err != nil {
			return err
		}
		if p.address, err = p.scratch.Address(); err != nil {
			return err
		}
	}
	if p.server, err = sqladdress.ParseNode(p.address, "phantom tune"); err != nil || p.scratch == nil {
		return err
	}
	return copyRoles(ctx, source, p.server)
}

// copyRoles creates the roles of a cluster on a scratch node, so that a restore keeps owners, grants and policies. They have no
// passwords, so none of them can log in.
func copyRoles(ctx context.Context, from, to *pgconn.Config) error {
	return sqladdress.With(ctx, from, func(conn *pgconn.PgConn) error {
		roles, err1 := sqlrows.Column(ctx, conn, rolesQuery+" and rolname <> $1", []byte(catalog.FirstRoleName))
		members, err2 := sqlrows.Column(ctx, conn, membersQuery)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		return Execute(ctx, to, append(roles, members...)...)
	})
}

func (p *phantomCopy) copyFrom(ctx context.Context, address, database string) error {
	dir := filepath.Join(p.backups.Dir, "source")
	if err := backUp(ctx, address, database, dir); err != nil {
		return err
	}
	return errors.Join(p.restoreFrom(ctx, dir, database), os.RemoveAll(dir))
}

func (p *phantomCopy) Config() *pgconn.Config { return inDatabase(p.server, workDatabase, p.params) }

func (p *phantomCopy) Admin() *pgconn.Config { return inDatabase(p.server, workDatabase, nil) }

func (p *phantomCopy) Owner(context.Context) (*pgconn.Config, error) { return p.Config(), nil }

func (p *phantomCopy) Tracer(ctx context.Context, config *pgconn.Config, timeout time.Duration) (*trace.Tracer, error) {
	return trace.Open(ctx, config, timeout)
}

func backUp(ctx context.Context, address, database, dir string) error {
	n, err := admin.OpenBackupNode(address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	_, err = backup.Create(ctx, n, dir, backup.CreateOptions{Database: database})
	return err
}

// restoreFrom replaces the copy by a database of a backup.
func (p *phantomCopy) restoreFrom(ctx context.Context, dir, database string) (err error) {
	if err := dropCopy(ctx, p.server, workDatabase); err != nil {
		return err
	}
	backups, err := backup.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, backups.Close()) }()
	n, err := admin.OpenBackupNode(p.address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	o := backup.RestoreOptions{Database: database, As: workDatabase, Bare: true}
	if _, err = backup.Restore(ctx, n, backups, o); err != nil && p.scratch == nil {
		_ = backup.Cancel(context.WithoutCancel(ctx), n, backups, o) // the cluster would keep the rows for a second attempt
	}
	if err != nil && ctx.Err() == nil { // an interrupted restore may have finished
		return err
	}
	longer, cancel := sqlmark.WithGrace(ctx)
	defer cancel()
	return errors.Join(err, withoutLimitsOn(longer, p.server, func(conn *pgconn.PgConn) error {
		_, err := copyMark.Set(longer, conn, sqlmark.Database(workDatabase))
		return err
	}))
}

func (p *phantomCopy) Save(ctx context.Context) error {
	return backUp(ctx, p.address, workDatabase, filepath.Join(p.backups.Dir, "base"))
}

func (p *phantomCopy) Restore(ctx context.Context) error {
	return p.restoreFrom(ctx, filepath.Join(p.backups.Dir, "base"), workDatabase)
}

func (p *phantomCopy) Configure(_ context.Context, values map[string]string, _ bool) error {
	settings := testbed.NodeSettings{} // a twin shares the old ones
	maps.Copy(settings, p.settings)
	maps.Copy(settings, values)
	p.settings = settings
	return p.scratch.Restart(settings)
}

func (p *phantomCopy) Twin(ctx context.Context) (Copy, error) {
	twin := &phantomCopy{params: p.params, settings: p.settings}
	err := twin.start(ctx, p.server)
	if err == nil {
		err = twin.copyFrom(ctx, p.address, workDatabase)
	}
	if err != nil {
		return nil, errors.Join(err, twin.Close(ctx))
	}
	return twin, nil
}

func (p *phantomCopy) Close(ctx context.Context) (err error) {
	if p.scratch != nil {
		p.scratch.Close()
	} else if p.claim != nil {
		if p.server != nil {
			err = dropCopy(ctx, p.server, workDatabase)
		}
		err = errors.Join(err, p.claim.Close(ctx))
	}
	agent.Hosts{p.backups}.Close()
	return err
}
