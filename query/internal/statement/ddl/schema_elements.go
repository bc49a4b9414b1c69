package ddl

import (
	"context"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"github.com/phantomdb/phantomdb/query/internal/state/settings"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// createSchemaElements runs the statements within a CREATE SCHEMA, in the transaction that has just created the schema. As in
// PostgreSQL, they run as the schema's owner, with the schema first in the search path, and ordered by their kinds.
func (ch *Change) createSchemaElements(ctx context.Context, name string, owner uint32, elements []*pgquery.Node) error {
	list := make([]*pgquery.Node, len(elements))
	for i, n := range elements {
		list[i] = proto.CloneOf(n)
		switch _, r := schemaElement(list[i]); {
		case r == nil:
		case r.Schemaname != "" && r.Schemaname != name:
			return sqlstate.New(sqlstate.InvalidSchemaDefinition, "CREATE specifies a schema (%s) different from the one being created (%s)", r.Schemaname, name)
		default:
			r.Schemaname = name
		}
	}
	slices.SortStableFunc(list, func(a, b *pgquery.Node) int {
		x, _ := schemaElement(a)
		y, _ := schemaElement(b)
		return x - y
	})
	defer ch.Identity.SwitchContext(ch.Identity.SwitchRole(owner))
	path := `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
	if rest := strings.TrimSpace(ch.Settings.Now().Get(settings.SearchPath)); rest != "" {
		path += ", " + rest
	}
	defer ch.Settings.Override(settings.SearchPath, path)()
	for _, n := range list {
		element := ch.part(ch.sql, n)
		if err := element.changeSchemaInBlock(ctx); err != nil {
			return err
		}
		ch.notices = append(ch.notices, element.notices...)
	}
	return nil
}

// schemaElement returns the rank of a statement in the order in which CREATE SCHEMA runs its elements, and the relation that it
// creates or adds to. That is nil for GRANT.
func schemaElement(n *pgquery.Node) (rank int, r *pgquery.RangeVar) {
	byRank := []*pgquery.RangeVar{
		n.GetCreateSeqStmt().GetSequence(), n.GetCreateStmt().GetRelation(), n.GetViewStmt().GetView(), n.GetIndexStmt().GetRelation(), n.GetCreateTrigStmt().GetRelation(),
	}
	for rank, r := range byRank {
		if r != nil {
			return rank, r
		}
	}
	return len(byRank), nil
}
