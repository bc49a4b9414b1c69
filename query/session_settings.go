package query

import (
	"context"
	"strconv"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/planner/plan"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn"
)

// setting returns the current value of a setting, and its name as it is shown.
func (s *Session) setting(name string) (shown, text string, err error) {
	name = strings.ToLower(name)
	_, set := s.settings.Now()[name]
	switch {
	case name == "transaction_isolation" && s.block.tx != nil:
		return name, s.block.mode.isolation, nil
	case name == "transaction_isolation" || name == "default_transaction_isolation":
		return name, s.defaultIsolation(), nil
	case name == "transaction_read_only":
		return name, settings.OnOff(s.isReadOnly()), nil
	case name == settings.MaxConnections:
		return name, strconv.Itoa(s.Client.MaxConnections), nil
	case name == "is_superuser":
		a := s.knownAuthority()
		return name, settings.OnOff(a == nil || a.Super), nil
	case name == "transaction_deferrable":
		return name, s.deferrable(), nil
	case name == settings.UnknownDatabases:
		return name, catalog.UnknownRefused.String(), nil
	case name == settings.SessionAuthorization && !set:
		text, _ = s.userNames()
		return name, text, nil
	}
	return s.settings.Lookup(name)
}

// defaultIsolation returns default_transaction_isolation. Each transaction needs it, so it avoids the cost of setting.
func (s *Session) defaultIsolation() string {
	switch text, set := s.settings.Now()["default_transaction_isolation"]; {
	case set:
		return text
	case s.engine.readCommitted:
		return "read committed"
	case s.engine.runner.Client.Level() == txn.Snapshot:
		return "repeatable read"
	}
	return "serializable"
}

// show runs SHOW.
func (s *Session) show(name string) (*Result, error) {
	column := func(name string) plan.Output { return plan.Output{Name: name, Type: value.Type{Kind: value.Text}} }
	r := &Result{Command: "SHOW"}
	if name == "all" {
		r.Columns = []plan.Output{column("name"), column("setting"), column("description")}
		r.Rows = settings.ShowAllRows(s.Setting)
		return r, nil
	}
	name, text, err := s.setting(name)
	if err != nil {
		return nil, err
	}
	r.Columns, r.Rows = []plan.Output{column(name)}, [][]value.Value{{value.NewText(text)}}
	return r, nil
}

// runSetting runs SET, RESET, SHOW and DISCARD.
func (st *statement) runSetting(ctx context.Context) (*Result, error) {
	s, n := st.session, st.node
	if show := n.GetVariableShowStmt(); show != nil {
		return s.show(show.Name)
	}
	if d := n.GetDiscardStmt(); d != nil {
		if s.block.tx != nil && d.Target == pgquery.DiscardMode_DISCARD_ALL {
			return nil, sqlstate.New(sqlstate.ActiveTransaction, "DISCARD ALL cannot run inside a transaction block")
		}
		if d.Target == pgquery.DiscardMode_DISCARD_ALL {
			s.settings.Change("", "", false, false)
			s.settings.Change(settings.SessionAuthorization, "", false, false)
			s.prepared.dropAll()
			s.locks.UnlockAll(ctx)
			s.cursors.CloseAll()
			s.mailbox.UnlistenAllNow()
		}
		if d.Target == pgquery.DiscardMode_DISCARD_ALL || d.Target == pgquery.DiscardMode_DISCARD_SEQUENCES {
			s.sequences.history.Discard()
		}
		if d.Target == pgquery.DiscardMode_DISCARD_ALL || d.Target == pgquery.DiscardMode_DISCARD_TEMP {
			if s.block.tx != nil && s.temporary.token != 0 {
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "DISCARD TEMP in a transaction block is not supported").With("", "Drop the temporary tables one by one.")
			}
			if err := s.dropTemporary(ctx); err != nil {
				return nil, err
			}
		}
		return &Result{Command: "DISCARD " + strings.TrimPrefix(d.Target.String(), "DISCARD_")}, nil
	}
	set := n.GetVariableSetStmt()
	if set.Kind == pgquery.VariableSetKind_VAR_SET_MULTI {
		return &Result{Command: "SET"}, st.setTransaction(ctx, set)
	}
	current := set.Kind == pgquery.VariableSetKind_VAR_SET_CURRENT
	explicit := current || set.Kind == pgquery.VariableSetKind_VAR_SET_VALUE
	name, text, err := settings.Assignment(set)
	if err == nil && current {
		if _, text, err = s.setting(name); err == nil {
			text, err = settings.Check(name, text, true)
		}
	}
	if err == nil {
		err = s.permitSetting(ctx, name, text, explicit)
	}
	if err != nil {
		return nil, err
	}
	s.settings.Change(name, text, explicit, set.IsLocal)
	if explicit || set.Kind == pgquery.VariableSetKind_VAR_SET_DEFAULT {
		return &Result{Command: "SET"}, nil
	}
	return &Result{Command: "RESET"}, nil
}

// permitSetting returns an error unless the current role may give a setting a value, or without explicit its default.
func (s *Session) permitSetting(ctx context.Context, name, text string, explicit bool) error {
	if err := s.identity.RefuseRoleChange(name); err != nil {
		return err
	}
	if settings.NeedsSuperuser(name, settings.InSession) { // the others need no roles
		if err := acl.PermitSetting(s.knownAuthority(), name, settings.InSession); err != nil {
			return err
		}
	}
	if explicit && settings.IsRoleSetting(name) {
		return s.checkRoleSetting(ctx, name, text)
	}
	return s.reserveSetting(text)
}

// actsAsReplica reports whether foreign keys and ordinary triggers are off.
func (s *Session) actsAsReplica() bool {
	return s.settings.Now()[settings.ReplicationRole] == settings.Replica
}

// setConfig computes set_config: it changes a setting, and returns its new value.
func (s *Session) setConfig(ctx context.Context, args []value.Value) (value.Value, error) {
	if args[0].IsNull() {
		return value.Value{}, sqlstate.New(sqlstate.NullNotAllowed, "SET requires parameter name")
	}
	name, explicit := strings.ToLower(args[0].Text()), !args[1].IsNull()
	text, err := settings.Check(name, args[1].Text(), explicit)
	if err == nil {
		err = s.permitSetting(ctx, name, text, explicit)
	}
	if err != nil {
		return value.Value{}, err
	}
	s.settings.Change(name, text, explicit, args[2].Bool())
	s.running.setsConfig = true
	return value.NewText(s.Setting(name)), nil
}

// SetInitial sets a setting at the start of the session. RESET restores this value. It fails with 42501 if the setting needs a superuser, and
// the role that has logged in is none, or if that role may not assume the value of the setting role.
func (s *Session) SetInitial(name, text string) error {
	if a := s.knownAuthority(); a != nil {
		if err := acl.PermitSetting(a.ForRole(s.identity.LoginRole()), strings.ToLower(name), settings.InSession); err != nil {
			return err
		}
	}
	return s.setInitial(context.Background(), name, text)
}

// setInitial is SetInitial for a value whose source may set it.
func (s *Session) setInitial(ctx context.Context, name, text string) error {
	if strings.EqualFold(name, settings.Role) {
		if err := s.checkRoleSetting(ctx, settings.Role, text); err != nil {
			return err
		}
	}
	return s.settings.SetInitial(name, text)
}

// Setting returns the value of a setting, empty if there is none.
func (s *Session) Setting(name string) string {
	_, text, _ := s.setting(name)
	return text
}

// Duration returns the value of a setting that is a duration. 0 means no limit.
func (s *Session) Duration(name string) time.Duration {
	d, _ := settings.ParseDuration(s.Setting(name))
	return d
}

// Locale returns the settings on which the text form of a date or an interval depends.
func (s *Session) Locale() value.Locale {
	return s.settings.Now().TextStyle().Locale()
}

// TimeZone returns the time zone of the session, nil for UTC.
func (s *Session) TimeZone() *time.Location { return settings.ZoneNamed(s.settings.Now().ZoneName()) }

// currentSetting computes current_setting. An unknown name is an error, or null with missingOK.
func (s *Session) currentSetting(name string, missingOK bool) (value.Value, error) {
	_, text, err := s.setting(name)
	switch {
	case err == nil:
		return value.NewText(text), nil
	case missingOK:
		return value.Value{}, nil
	}
	return value.Value{}, err
}

// HasChangedSettings reports whether a setting other than a custom one may have another value than at the last call.
func (s *Session) HasChangedSettings() bool {
	before, now := s.reported, s.settings.Now()
	s.reported = now
	return !now.Is(before) && (now.HasOtherThan(before) || before.HasOtherThan(now))
}
