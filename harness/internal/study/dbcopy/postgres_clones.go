package dbcopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
)

const (
	// disposableMark is the comment by which the user gives a database up. usedMark replaces it.
	disposableMark, usedMark = "phantom: disposable", "phantom: used"
	markQuery                = "select shobj_description(oid, 'pg_database'), quote_ident(datname) from pg_database where datname = current_database()"

	// cloneLock is the key of an advisory lock, "phantom" in ASCII. A snapshot has the system identifier, the name and the OID of its
	// origin, so only a lock shows that two addresses lead to one database.
	cloneLock = "31639965065834349"

	// schemaQuery returns the name and a hash of each object. It leaves out extensions and foreign tables, which the user may have had to drop.
	schemaQuery = `with r as (select c.oid, c.relkind, c.relreplident, c.relrowsecurity, ` + qualifiedName + ` as name
			from` + userRelations + ` and c.relkind in ('r', 'p', 'v', 'm')` + notOfExtension + `)
		select name, md5(definition) from (
		select name, concat(relkind, relreplident, relrowsecurity, case when relkind in ('v', 'm') then pg_get_viewdef(oid) end) as definition from r
		union all select format('column %s.%I', name, attname), concat(format_type(atttypid, atttypmod), attnotnull, attidentity, pg_get_expr(adbin, adrelid))
			from r join pg_attribute on attrelid = r.oid and attnum > 0 and not attisdropped left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
		union all select 'index ' || indexrelid::regclass, concat(pg_get_indexdef(indexrelid), indisvalid) from r join pg_index on indrelid = r.oid
		union all select format('constraint %I on %s', conname, name), concat(pg_get_constraintdef(x.oid)) from r join pg_constraint x on conrelid = r.oid
		union all select format('trigger %I on %s', tgname, name), concat(pg_get_triggerdef(x.oid), tgenabled) from r join pg_trigger x on tgrelid = r.oid and not tgisinternal
		union all select format('policy %I on %I.%I', policyname, schemaname, tablename), concat(cmd, roles, qual, with_check)
			from pg_policies join r on name = format('%I.%I', schemaname, tablename)
		union all select format('publication %I of %I.%I', pubname, schemaname, tablename), '' from pg_publication_tables join r on name = format('%I.%I', schemaname, tablename)
		union all select format('label %L of %s', enumlabel, enumtypid::regtype), '' from pg_enum
		union all select 'function ' || oid::regprocedure, concat(prosrc, provolatile) from pg_proc p where oid >= 16384
			and pronamespace::regnamespace::text !~ '^pg_|^phantom_outbound$'
			and not exists (select from pg_depend where classid = 'pg_proc'::regclass and objid = p.oid and deptype = 'e')
		) x (name, definition)`
)

// A clone is a copy that the user has supplied. Its server may be the source's, so nothing changes outside its database.
type clone struct {
	postgresCopy
	label string
	// unused is shared by all clones of a source.
	unused *[]*clone
	// hasSuperusers says that the roles of all clones are superusers. Sides that are traced in different ways would differ in their counts.
	hasSuperusers bool
}

// openClones checks all clones, and returns the first.
func (p *postgresCopy) openClones(ctx context.Context, addresses []string) (Copy, error) {
	if len(addresses) < 2 {
		return nil, errors.New("one clone: expected at least two, for before and after the change")
	}
	var clones []*clone
	for i, address := range addresses {
		config, err := sqladdress.ParseNode(address, "")
		if err != nil {
			return nil, fmt.Errorf("clone %d: %w", i+1, err)
		}
		c := &clone{postgresCopy: *p, label: fmt.Sprintf("clone %d (%s on %s)", i+1, config.Database, sqladdress.NodeName(config.Host, config.Port)), unused: &clones}
		c.server, c.name = config, config.Database
		if own := p.source.Config; config.Host == own.Host && config.Port == own.Port && config.Database == own.Database {
			return nil, c.named(errors.New("it is your database itself: expected a clone of it"))
		}
		clones = append(clones, c)
	}
	if err := p.checkClones(ctx, clones); err != nil {
		return nil, err
	}
	return clones[0].Twin(ctx)
}

// checkClones returns an error unless all clones can be used. It commits nothing.
func (p *postgresCopy) checkClones(ctx context.Context, clones []*clone) error {
	// 1. Each has the mark, and is a database of its own. The sessions keep their locks until the end.
	sessions := make([]*pgconn.PgConn, len(clones))
	for i, c := range clones {
		conn, err := sqladdress.Connect(ctx, c.Admin())
		if err != nil {
			return c.named(err)
		}
		defer func() {
			_ = conn.Exec(ctx, "rollback").Close() // Close would not wait for the lock's release
			_ = conn.Close(ctx)
		}()
		sessions[i] = conn
		if err := c.reserve(ctx, conn); err != nil {
			return c.named(err)
		}
	}

	// 2. The source lacks the mark, so it is none of them.
	if err := readCatalog(ctx, p.source.dumpConfig(), func(conn *pgconn.PgConn) error {
		rows, err := sqlrows.Query(ctx, conn, markQuery)
		if err == nil && rows[0][0] == disposableMark {
			return fmt.Errorf("your database %s is itself marked as disposable, so a clone may be that database: remove its comment, and mark only clones", rows[0][1])
		}
		return err
	}); err != nil {
		return err
	}

	// 3. Each has the source's schema, and admits the roles.
	schema, err := readSchema(ctx, p.source.dumpConfig())
	if err != nil {
		return err
	}
	hasSuperusers := !slices.ContainsFunc(sessions, func(conn *pgconn.PgConn) bool { return conn.ParameterStatus("is_superuser") != "on" })
	for _, c := range clones {
		c.hasSuperusers = hasSuperusers
		if err := errors.Join(c.compareSchema(ctx, schema), c.checkRoles(ctx)); err != nil {
			return c.named(err)
		}
	}

	// 4. Its role may cut its outward paths, and remove the mark.
	for i, c := range clones {
		isLasting, err := c.consume(ctx, sessions[i])
		if err != nil {
			return c.named(err)
		}
		if !isLasting {
			p.note("The role of clone %d may not create event triggers, so a subscription or foreign server that the migration adds there can connect out.", i+1)
		}
	}
	return nil
}

func (c *clone) named(err error) error { return fmt.Errorf("%s: %w", c.label, err) }

// reserve begins a transaction that keeps other runs from the clone, if that is marked as disposable.
func (c *clone) reserve(ctx context.Context, conn *pgconn.PgConn) error {
	if sqladdress.IsPooled(ctx, conn) {
		return errors.New("the address is a pooler's: name the server itself")
	}
	if isStandby, err := sqlrows.Text(ctx, conn, "select pg_is_in_recovery()"); err != nil {
		return err
	} else if isStandby == "t" {
		return errors.New("it is a standby: expected a database that accepts writes")
	}
	if err := conn.Exec(ctx, beginCut).Close(); err != nil {
		return err
	}
	if isFree, err := sqlrows.Text(ctx, conn, "select pg_try_advisory_xact_lock("+cloneLock+")"); err != nil {
		return err
	} else if isFree != "t" {
		return errors.New("it is the same database as another clone, of this run or of one that is starting")
	}
	rows, err := sqlrows.Query(ctx, conn, markQuery)
	if err != nil {
		return err
	}
	c.nameSQL = rows[0][1]
	switch rows[0][0] {
	case disposableMark:
		return nil
	case usedMark:
		return errors.New("another run has used it: make a new clone")
	}
	return fmt.Errorf("it is not marked as disposable: if it is a clone whose data may be destroyed, run COMMENT ON DATABASE %s IS '%s' there", c.nameSQL, disposableMark)
}

// consume removes the mark of a reserved clone and cuts its outward paths, without a commit. Its results are those of cutByCatalog.
func (c *clone) consume(ctx context.Context, conn *pgconn.PgConn) (isLasting bool, err error) {
	if err := conn.Exec(ctx, fmt.Sprintf("comment on database %s is '%s'", c.nameSQL, usedMark)).Close(); err != nil {
		return false, fmt.Errorf("removing its mark: %w", err)
	}
	return cutByCatalog(ctx, conn)
}

func readSchema(ctx context.Context, config *pgconn.Config) (map[string]string, error) {
	hashes := map[string]string{}
	return hashes, readCatalog(ctx, config, func(conn *pgconn.PgConn) error {
		if err := conn.Exec(ctx, "set local timezone = utc").Close(); err != nil { // definitions may contain timestamps
			return err
		}
		rows, err := sqlrows.Query(ctx, conn, schemaQuery)
		for _, r := range rows {
			hashes[r[0]] = r[1]
		}
		return err
	})
}

func (c *clone) compareSchema(ctx context.Context, source map[string]string) error {
	own, err := readSchema(ctx, c.Admin())
	if err != nil || maps.Equal(own, source) {
		return err
	}
	differing := maps.Clone(own)
	maps.Copy(differing, source)
	maps.DeleteFunc(differing, func(name, _ string) bool { return own[name] == source[name] })
	return fmt.Errorf("its schema differs from your database's in %s: make a new clone", textfmt.ListFirst(slices.Sorted(maps.Keys(differing)), shownNames))
}

func (c *clone) checkRoles(ctx context.Context) error {
	owner, err := c.Owner(ctx)
	if err == nil {
		err = errors.Join(Execute(ctx, c.Config()), Execute(ctx, owner))
	}
	if err != nil {
		return fmt.Errorf("its role must be able to act as %s and as the owner of the tables: %w", c.roleSQL, err)
	}
	return nil
}

// Twin returns the next clone. That lacks what was written to this one.
func (c *clone) Twin(ctx context.Context) (Copy, error) {
	if len(*c.unused) == 0 {
		return nil, ErrNoClone
	}
	next := (*c.unused)[0]
	*c.unused = (*c.unused)[1:]
	if err := sqladdress.With(ctx, next.Admin(), func(conn *pgconn.PgConn) error {
		if err := next.reserve(ctx, conn); err != nil {
			return err
		}
		if _, err := next.consume(ctx, conn); err != nil {
			return err
		}
		return conn.Exec(ctx, "commit").Close()
	}); err != nil {
		return nil, next.named(err)
	}
	return next, nil
}

// Tracer sets auto_explain up as the session begins, which a superuser may even if the session then acts as another role.
func (c *clone) Tracer(ctx context.Context, config *pgconn.Config, timeout time.Duration) (*trace.Tracer, error) {
	if !c.hasSuperusers {
		return trace.Open(ctx, config, timeout)
	}
	explaining := config.Copy()
	for _, s := range trace.AutoExplain {
		explaining.RuntimeParams[s[0]] = s[1]
	}
	if t, err := trace.Open(ctx, explaining, timeout); err == nil {
		return t, nil
	}
	return trace.Open(ctx, config, timeout)
}

var errServerOfClone = errors.New("the server of a clone may not be changed")

func (*clone) Save(context.Context) error { return errServerOfClone }

func (*clone) Restore(context.Context) error { return errServerOfClone }

func (*clone) Configure(context.Context, map[string]string, bool) error { return errServerOfClone }
