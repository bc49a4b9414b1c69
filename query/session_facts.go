package query

import (
	"context"
	"crypto/tls"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/internal/types/function"
	"github.com/phantomdb/phantomdb/query/value"
)

// A Client describes the user and the connection of a session. A user without a role in the cluster acts as its first superuser.
type Client struct {
	User, Database string
	// Listed are the users in the node's own list of users. A role with such a name cannot be dropped. It may be nil.
	Listed UserList
	// Backend is the number by which the client cancels statements of the session.
	Backend uint32
	// Address is the IP address of the client, empty for connections that are not TCP.
	Address string
	// ServerPort and ClientPort are the ports of the connection, 0 without one.
	ServerPort, ClientPort int
	// ServerAddress is the IP address to which the client has connected, empty for connections that are not TCP.
	ServerAddress string
	// TLS is the state of an encrypted connection, nil for others.
	TLS *tls.ConnectionState
	// MaxConnections is the number of clients that the server admits, 0 if it has no limit.
	MaxConnections int
	// Role is the role as which the client was authenticated: see Credentials. Connect fails if User is no longer its name. It is 0
	// if the client was not authenticated, or as a user without a role.
	Role uint32
	// NeedsRole makes Connect refuse a User without a role, instead of taking it for the first superuser.
	NeedsRole bool
	// OrFirstDatabase makes Connect take the first database if Database does not exist. It is for a name that the user has not chosen.
	// OrFirstWithoutRole is for one that the user may have chosen. It applies only to phantom and to users without a role, since a role and
	// its database often share a name.
	OrFirstDatabase, OrFirstWithoutRole bool
}

// A UserList is a set of user names.
type UserList interface {
	HasUser(name string) bool
}

// factValue returns the value of a session fact, such as current_user, or the rows of a system relation that depends on
// the session.
func (s *Session) factValue(f system.Fact) value.Value {
	port := func(n int) value.Value {
		if n == 0 {
			return value.Value{}
		}
		return value.NewInt(value.Int4, int64(n))
	}
	if isOfOrigin(f) {
		_ = s.needsOrigin() // the work then cannot commit or reply
	}
	switch f {
	case system.User:
		_, current := s.userNames()
		return value.NewText(current)
	case system.SessionUser:
		session, _ := s.userNames()
		return value.NewText(session)
	case system.Roles:
		return s.rolesFact()
	case system.DatabaseName:
		return value.NewText(s.databaseName())
	case system.Databases:
		return function.Table(s.roleView().DatabaseRows(s.databases()))
	case system.CurrentSchema:
		if namespace := s.latestSchema().CreationNamespace(); namespace != "" {
			return value.NewText(namespace)
		}
		return value.Value{}
	case system.CurrentSchemas:
		return value.NewArray(s.currentSchemas())
	case system.Backend:
		return value.NewInt(value.Int4, int64(int32(s.Client.Backend)))
	case system.ServerPort:
		return port(s.Client.ServerPort)
	case system.ClientPort:
		return port(s.Client.ClientPort)
	case system.ServerAddress:
		return addressOrNull(s.Client.ServerAddress)
	case system.ClientAddress:
		return addressOrNull(s.Client.Address)
	case system.NodeStart:
		moment, _ := function.MomentOf(s.engine.started) // never fails
		return moment
	case system.TimeZones:
		return function.Table(system.TimeZoneRows(time.Now()))
	case system.RowEstimates:
		return s.db.rowEstimatesFact()
	case system.Settings:
		return function.Table(s.settings.CatalogRows(s.Setting))
	case system.Statements:
		return function.Table(s.prepared.catalogRows())
	case system.Cursors:
		return function.Table(s.cursors.CatalogRows())
	case system.StatementTime:
		moment, _ := function.MomentOf(s.received) // never fails
		return moment
	case system.CopyProgress, system.IndexProgress:
		return function.Table(system.ProgressRows(f, s.engine.progress.Snapshot()))
	case system.Channels:
		return s.channelsFact()
	case system.Activity, system.DatabaseStatistics, system.TableStatistics, system.IndexStatistics, system.StatementStatistics, system.StatementInfo,
		system.Locks, system.Encryption, system.GSSAPI, system.Conflicts, system.TimeStatistics, system.NodeStatistics:
		return function.Table(s.statisticRows(f))
	}
	return function.Table(s.roleView().Rows(f))
}

// rowEstimates are the fact system.RowEstimates for some statistics.
type rowEstimates struct {
	statistics *catalog.AllStatistics
	fact       value.Value
}

// rowEstimatesFact caches its result, which has an entry for each table, and which each query of pg_class needs.
func (d *database) rowEstimatesFact() value.Value {
	last, statistics := d.rowEstimates.Load(), d.RowCounts(context.Background())
	if last == nil || last.statistics != statistics {
		last = &rowEstimates{statistics, system.EncodeRowEstimates(statistics)}
		d.rowEstimates.Store(last)
	}
	return last.fact
}

// isOfOrigin reports whether only the node of the client's connection can compute a fact.
func isOfOrigin(f system.Fact) bool {
	switch f {
	case system.Statements, system.Cursors, system.CopyProgress, system.IndexProgress, system.NodeStart, system.Activity, system.DatabaseStatistics,
		system.TableStatistics, system.IndexStatistics, system.StatementStatistics, system.StatementInfo, system.Locks, system.Encryption, system.GSSAPI,
		system.TimeStatistics, system.NodeStatistics:
		return true
	}
	return false
}

// addressOrNull returns an IP address as an inet, null for the empty string.
func addressOrNull(text string) value.Value {
	v, err := value.Parse(text, value.Type{Kind: value.Inet})
	if err != nil {
		return value.Value{}
	}
	return v
}

// databases returns the rows of pg_database, sorted by name. The first database has the name that the
// client used for it, unless another one has that name.
func (s *Session) databases() []*catalog.Database {
	dir, name := s.engine.cluster.LastDirectory(), s.databaseName()
	if dir == nil {
		return []*catalog.Database{{Name: name}}
	}
	var list []*catalog.Database
	for _, db := range dir.Databases {
		if db.ID == 0 && s.db == s.engine.first && dir.Databases[name] == nil {
			db = &catalog.Database{Name: name, Access: db.Access}
		}
		list = append(list, db)
	}
	slices.SortFunc(list, func(a, b *catalog.Database) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// factValues returns the value of each fact in this session, nil if there are no facts.
func (s *Session) factValues(facts []system.Fact) []value.Value {
	if len(facts) == 0 {
		return nil
	}
	list := make([]value.Value, len(facts))
	for i, f := range facts {
		list[i] = s.factValue(f)
	}
	return list
}

// currentSchemas returns the schemas of search_path that exist, without those that are always searched.
func (s *Session) currentSchemas() (list []value.Value) {
	named, _ := catalog.SplitNames(s.Setting(settings.SearchPath)) // the setting was validated when it was set
	for _, name := range s.latestSchema().SearchPath() {
		implicit := name == system.Catalog || catalog.IsTemporary(name)
		if !implicit || slices.Contains(named, name) {
			list = append(list, value.NewText(name))
		}
	}
	return list
}

// channelsFact returns the channels on which the session listens (LISTEN), as an array of strings.
func (s *Session) channelsFact() value.Value {
	var list []value.Value
	for _, name := range s.mailbox.Channels() {
		list = append(list, value.NewText(name))
	}
	return value.NewArray(list)
}
