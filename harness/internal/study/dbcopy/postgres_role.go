package dbcopy

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
)

// roleOption matches the option with which an administrator's session switches to the application's role, and readOnlyOption the one
// that protects the source.
var (
	roleOption     = regexp.MustCompile(`(-c\s*|--)role=\S+`)
	readOnlyOption = regexp.MustCompile(`(-c\s*|--)default[_-]transaction[_-]read[_-]only=\S+`)
)

// unset removes a setting from the parameters of a connection, in both its forms.
func unset(params map[string]string, name string, option *regexp.Regexp) {
	delete(params, name)
	if params["options"] != "" {
		params["options"] = option.ReplaceAllString(params["options"], "")
	}
}

// loginSettingsQuery returns the settings that the role $1 gets when it logs in, the weakest first.
const loginSettingsQuery = `select unnest(setconfig) from (select setconfig from pg_db_role_setting
	where setdatabase in (0, (select oid from pg_database where datname = current_database()))
	and setrole in (0, (select oid from pg_roles where rolname = $1)) order by setrole, setdatabase) s`

// chooseRole sets the role of the user's sessions, and the settings that they send.
func (p *postgresCopy) chooseRole(ctx context.Context, o Options) error {
	s := p.source
	p.role, p.params = s.user, maps.Clone(s.Config.RuntimeParams)
	if o.Role != "" {
		p.role = o.Role
		unset(p.params, "role", roleOption)
		unset(p.params, "default_transaction_read_only", readOnlyOption)
	}
	return readCatalog(ctx, s.dumpConfig(), func(conn *pgconn.PgConn) (err error) {
		if p.roleSQL, err = sqlrows.Text(ctx, conn, "select quote_ident(rolname) from pg_roles where rolname = $1", []byte(p.role)); err != nil {
			return err
		}
		if p.roleSQL == "" {
			return fmt.Errorf("the server has no role %q", p.role)
		}
		if !o.IsDisposable && len(o.Clones) == 0 {
			return nil
		}
		// A template does not pass on the settings of its database, nor does SET ROLE apply those of a role.
		settings, err := sqlrows.Column(ctx, conn, loginSettingsQuery, []byte(p.role))
		params := map[string]string{}
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			x, isKnown := s.Settings[name]
			maySet := x.Context == "user" || (!isKnown && strings.Contains(name, "."))
			if maySet && !strings.Contains(p.params["options"], name+"=") {
				params[name] = value
			}
		}
		maps.Copy(params, p.params)
		p.params = params
		return err
	})
}

// actAs makes a configuration act as a role. Only a scratch server admits each role without its password.
func (p *postgresCopy) actAs(c *pgconn.Config, role string) *pgconn.Config {
	switchesRole := c.RuntimeParams["role"] != "" || roleOption.MatchString(c.RuntimeParams["options"])
	if p.scratch != nil {
		c.User = role
	} else if role != c.User && !switchesRole {
		c.RuntimeParams["role"] = role
	}
	return c
}

func (p *postgresCopy) Config() *pgconn.Config {
	return p.actAs(inDatabase(p.server, p.name, p.params), p.role)
}

func (p *postgresCopy) Admin() *pgconn.Config { return inDatabase(p.server, p.name, nil) }

func (p *postgresCopy) Owner(ctx context.Context) (*pgconn.Config, error) {
	owner := p.source.user
	err := sqladdress.With(ctx, p.Admin(), func(conn *pgconn.PgConn) error {
		rows, err := sqlrows.Query(ctx, conn, `select pg_get_userbyid(c.relowner), quote_ident(pg_get_userbyid(c.relowner)), pg_has_role($1::name, c.relowner, 'usage') from`+
			userRelations+` and c.relkind in ('r', 'p')`+notOfExtension+` group by c.relowner order by count(*) desc, 1 limit 1`, []byte(owner))
		if err != nil || len(rows) == 0 || rows[0][2] == "t" {
			return err
		}
		owner = rows[0][0]
		if p.scratch == nil {
			return nil
		}
		return Execute(ctx, p.server, "alter role "+rows[0][1]+" login")
	})
	c := inDatabase(p.server, p.name, p.params)
	unset(c.RuntimeParams, "role", roleOption)
	return p.actAs(c, owner), err
}
