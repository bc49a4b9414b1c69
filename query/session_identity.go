package query

import (
	"cmp"
	"context"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/acl"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// authority returns the session's current authority.
func (s *Session) authority(ctx context.Context) (*acl.Authority, error) {
	roles := s.block.ownRoles
	if roles == nil {
		var err error
		if roles, err = s.engine.cluster.CurrentRoles(ctx); err != nil {
			return nil, s.db.AsSQL(err)
		}
	}
	return s.authorityUnder(roles), nil
}

// authorityUnder returns the session's authority under a version of the roles.
func (s *Session) authorityUnder(roles *catalog.Roles) *acl.Authority {
	values := s.settings.Now()
	source := acl.Source{Roles: roles, Directory: s.engine.cluster.LastDirectory(), Root: s.db.Root(), RoleName: values[settings.Role], SessionUserName: values[settings.SessionAuthorization]}
	return s.identity.AuthorityFrom(source, s.Client.User)
}

// knownAuthority is authority with the latest roles that the node has in memory. It is nil if there are none yet.
func (s *Session) knownAuthority() *acl.Authority {
	roles := s.block.ownRoles
	if roles == nil {
		roles = s.engine.cluster.LastRoles()
	}
	if roles == nil {
		return nil
	}
	return s.authorityUnder(roles)
}

// roleView returns the roles and databases as the system relations show them to the session.
func (s *Session) roleView() *system.View {
	a, err := s.authority(context.Background())
	if err != nil {
		return &system.View{Roles: catalog.NewRoles()}
	}
	return &system.View{Roles: a.Roles, Role: a.ID(), Owner: a.DatabaseOwner, Databases: s.engine.cluster.LastDirectory()}
}

// rolesFact returns roleView as the value of the session fact system.Roles.
func (s *Session) rolesFact() value.Value {
	view := s.roleView()
	if a := s.identity.LastAuthority(); a != nil {
		return a.EncodeOnce(view)
	}
	return view.Encode()
}

// userNames returns session_user and current_user.
func (s *Session) userNames() (session, current string) {
	session = cmp.Or(s.Client.User, catalog.FirstRoleName)
	var a *acl.Authority
	if s.identity.Login != 0 || s.identity.ContextRole() != 0 {
		a = s.knownAuthority()
	}
	if a != nil && s.identity.Login != 0 && a.User != nil { // it may have been renamed since the login
		session = a.User.Name
	}
	session = cmp.Or(s.settings.Now()[settings.SessionAuthorization], session)
	if a != nil && s.identity.ContextRole() != 0 {
		return session, a.Roles.NameOf(s.identity.ContextRole())
	}
	if role := s.settings.Now()[settings.Role]; role != "" && role != settings.NoRole {
		return session, role
	}
	return session, session
}

// checkRoleSetting returns an error unless the session may assign a role to the setting role or session_authorization.
func (s *Session) checkRoleSetting(ctx context.Context, name, role string) error {
	a, err := s.authority(ctx)
	if err != nil {
		return err
	}
	return a.CheckRoleSetting(s.identity.LoginRole(), name, role)
}

// requireSuperuser returns an error unless the session's role is a superuser.
func (s *Session) requireSuperuser(ctx context.Context, action string) error {
	a, err := s.authority(ctx)
	if err == nil && !a.Super {
		err = sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to %s", action)
	}
	return err
}

// permitCheckpoint checks whether the session may run CHECKPOINT.
func (st *statement) permitCheckpoint(ctx context.Context) error {
	a, err := st.session.authority(ctx)
	if err == nil && !a.Super && !a.Has[catalog.MayCheckpoint] {
		err = acl.Denied("must be superuser or have privileges of pg_checkpoint to do CHECKPOINT")
	}
	return err
}

// runInFunctionScope calls run as the owner of a SECURITY DEFINER function, and with the settings of its SET clauses. The settings are
// restored after the call, even if the function has changed them for the transaction, but not if it has changed them for the session.
func (s *Session) runInFunctionScope(ctx context.Context, f *catalog.Function, run func(ctx context.Context) error) error {
	if f.SecurityDefiner {
		defer s.identity.SwitchContext(s.identity.SwitchRole(f.Access.OwnerID()))
	}
	for _, set := range f.Settings {
		name := set.Key()
		text, err := settings.Check(name, set.Value, true)
		if err == nil {
			err = s.permitSetting(ctx, name, text, true) // the role may not be the one that has stored the clause
		}
		if err != nil {
			return err
		}
		if name == settings.SessionAuthorization { // this setting also resets role
			defer s.settings.RestoreLocal(settings.Role, s.settings.Mark())
		}
		defer s.settings.RestoreLocal(name, s.settings.Mark())
		if s.settings.Change(name, text, true, true); name == "lock_timeout" {
			ctx = lockwait.WithTimeout(ctx, s.settings.Now().LockTimeout())
		}
	}
	return run(ctx)
}
