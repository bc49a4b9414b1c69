package binder

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/opclass"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// This file binds the clauses that the catalog only shows: see catalog.Clauses.

// isStorageOption reports whether a table option concerns PostgreSQL's page storage or vacuum.
func isStorageOption(d *pgquery.DefElem) bool {
	if name := d.GetDefname(); name != "oids" {
		return strings.HasPrefix(name, "autovacuum_") || slices.Contains([]string{
			"fillfactor", "parallel_workers", "toast_tuple_target", "vacuum_index_cleanup", "vacuum_truncate", "log_autovacuum_min_duration",
		}, name)
	}
	on, err := isOptionOn(d)
	return !on && err == nil
}

// withoutOption returns a copy of a list of name=value without one name.
func withoutOption(list []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(o string) bool { return o == "" || strings.HasPrefix(o, name+"=") })
}

// withOption returns a copy of a list of name=value after the SET or RESET of one.
func withOption(list []string, d *pgquery.DefElem, reset bool) ([]string, error) {
	list = withoutOption(list, d.Defname)
	if reset {
		return list, nil
	}
	text, err := deparseOption(d)
	return append(list, d.Defname+"="+text), err
}

// applyStorageOptions sets or resets storage parameters. Only autovacuum_enabled has an effect.
func applyStorageOptions(t *catalog.Table, options []*pgquery.Node, reset bool) (err error) {
	for _, n := range options {
		d := n.GetDefElem()
		switch {
		case !isStorageOption(d):
			return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", d.GetDefname())
		case d.Defnamespace != "" || d.Defname == "oids": // there is no TOAST table that could show it
			continue
		case d.Defname == "fillfactor" && !reset:
			if n, _ := strconv.Atoi(optionWord(d)); n < 10 || n > 100 {
				return sqlstate.New(sqlstate.InvalidParameterValue, `value %s out of bounds for option "fillfactor"`, optionWord(d)).With(`Valid values are between "10" and "100".`, "")
			}
		case d.Defname == "autovacuum_enabled":
			enabled, err := isOptionOn(d)
			t.ManualStatistics = !enabled && !reset
			if err != nil {
				return err
			}
			if t.Clauses == nil && optionWord(d) == "off" { // that is how ManualStatistics alone is shown
				continue
			}
		}
		c := t.EditClauses()
		if c.Options, err = withOption(c.Options, d, reset); err != nil {
			return err
		}
	}
	return nil
}

// setTableClause applies SET [UN]LOGGED, CLUSTER ON and REPLICA IDENTITY.
func setTableClause(t *catalog.Table, command *pgquery.AlterTableCmd) error {
	identity := command.Def.GetReplicaIdentityStmt()
	var index uint16
	if name := command.Name + identity.GetName(); t.HasPrimaryKey() && name == t.KeyName() {
		index = 1
	} else if i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name }); i >= 0 {
		index = t.Indexes[i].ID + 1
		if identity != nil && !t.Indexes[i].Unique {
			return sqlstate.New(sqlstate.WrongObjectType, "cannot use non-unique index %q as replica identity", name)
		}
	} else if name != "" {
		return sqlstate.New(sqlstate.UndefinedObject, "index %q for table %q does not exist", name, t.Name)
	}
	switch c := t.EditClauses(); command.Subtype {
	case pgquery.AlterTableType_AT_SetLogged, pgquery.AlterTableType_AT_SetUnLogged:
		c.Unlogged = command.Subtype == pgquery.AlterTableType_AT_SetUnLogged
	case pgquery.AlterTableType_AT_ClusterOn, pgquery.AlterTableType_AT_DropCluster:
		c.ClusterIndex = index
	case pgquery.AlterTableType_AT_ReplicaIdentity:
		c.ReplicaIdentity, c.IdentityIndex = identity.IdentityType, index
	}
	return nil
}

// columnClauseLetters are the values of SET STORAGE and SET COMPRESSION, as pg_attribute has them.
var columnClauseLetters = map[pgquery.AlterTableType]map[string]string{
	pgquery.AlterTableType_AT_SetStorage:     {"default": "", "plain": "p", "external": "e", "extended": "x", "main": "m"},
	pgquery.AlterTableType_AT_SetCompression: {"default": "", "pglz": "p", "lz4": "l"},
}

// setColumnClause applies SET STATISTICS, STORAGE and COMPRESSION, and the options of a column.
func setColumnClause(t *catalog.Table, command *pgquery.AlterTableCmd) error {
	i, err := tableColumn(t, command.Name, 0)
	if err != nil {
		return err
	}
	word := strings.ToLower(command.Def.GetString_().GetSval())
	letter, isKnown := columnClauseLetters[command.Subtype][word]
	if word != "" && !isKnown {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value %q for %s", word, alterKeywords(command.Subtype))
	}
	if letter != "" && word != "plain" && system.TypeSize(t.Columns[i].Type) > 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "column data type %s can only have storage PLAIN, without compression", system.NameOf(t.Columns[i].Type))
	}
	all := t.EditClauses()
	all.Columns = append(all.Columns, make([]catalog.ColumnClauses, max(0, i+1-len(all.Columns)))...)
	switch c := &all.Columns[i]; command.Subtype {
	case pgquery.AlterTableType_AT_SetStatistics:
		c.StatisticsTarget = strconv.Itoa(int(min(max(command.Def.GetInteger().GetIval(), -1), 10000)))
	case pgquery.AlterTableType_AT_SetStorage:
		c.Storage = letter
	case pgquery.AlterTableType_AT_SetCompression:
		c.Compression = letter
	default:
		for _, n := range command.Def.GetList().GetItems() {
			if name := n.GetDefElem().Defname; name != "n_distinct" && name != "n_distinct_inherited" {
				return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", name)
			}
			if c.Options, err = withOption(c.Options, n.GetDefElem(), command.Subtype == pgquery.AlterTableType_AT_ResetOptions); err != nil {
				break
			}
		}
	}
	return err
}

// alterIndex binds an ALTER INDEX.
func (b *ddlBinder) alterIndex(s *pgquery.AlterTableStmt) (a *Alteration, err error) {
	t := b.schema.IndexedTable(relationName(b.schema, s.Relation))
	a = new(Alteration)
	if t == nil && !s.MissingOk {
		return nil, sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", s.Relation.Relname).At(b.positionOf(s.Relation.Location))
	}
	for i := 0; t != nil && err == nil && i < len(s.Cmds); i++ {
		switch c := s.Cmds[i].GetAlterTableCmd(); c.Subtype {
		case pgquery.AlterTableType_AT_SetRelOptions, pgquery.AlterTableType_AT_ResetRelOptions:
			a.Table = cmp.Or(a.Table, t).Copy()
			err = cmp.Or(refuseWhileMoving(t), setIndexOptions(a.Table, s.Relation.Relname, c))
		case pgquery.AlterTableType_AT_SetStatistics:
		case pgquery.AlterTableType_AT_AttachPartition:
			a.Table, err = b.attachIndex(s.Relation, c.Def.GetPartitionCmd().Name)
		default:
			err = b.unsupported(s.Relation, "ALTER INDEX ... "+alterKeywords(c.Subtype))
		}
	}
	return a, err
}

// setIndexOptions applies SET or RESET to the storage parameters of an index or of the primary key.
func setIndexOptions(t *catalog.Table, name string, c *pgquery.AlterTableCmd) error {
	place := &t.EditClauses().Key
	if i := slices.IndexFunc(t.Indexes, func(x catalog.Index) bool { return x.Name == name }); i >= 0 {
		place = &t.Indexes[i].Form
	}
	f, options := *cmp.Or(*place, new(catalog.IndexForm)), c.Def.GetList().GetItems()
	added, err := storageParameters(options, opclass.FindMethod(cmp.Or(f.Method, opclass.BTree)).Parameters...)
	list := strings.Split(f.With, ", ")
	for _, n := range options {
		list = withoutOption(list, n.GetDefElem().Defname)
	}
	if c.Subtype == pgquery.AlterTableType_AT_SetRelOptions {
		list = append(list, added)
	}
	f.With, *place = strings.Join(list, ", "), &f
	return err
}
