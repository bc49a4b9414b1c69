package dbcopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/errorkinds"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/drive/trace"
	"github.com/phantomdb/phantomdb/harness/internal/read/statementtimes"
)

// Of the first maxCompared statements, up to maxDiffering are named.
const maxCompared, maxDiffering = 50, 5

// ComparePlans returns a sentence for each statement that has another plan on a copy than on the source. It runs none of them.
func (s *Source) ComparePlans(ctx context.Context, copied *pgconn.Config, statements []statementtimes.Statement) (notes []string, err error) {
	statements = statements[:min(len(statements), maxCompared)]
	var outlines [2][][]string
	for side, config := range []*pgconn.Config{s.Config, copied} {
		if err := sqladdress.With(ctx, config, func(conn *pgconn.PgConn) error {
			for _, st := range statements {
				outlines[side] = append(outlines[side], s.comparable(trace.Planned(ctx, conn, s.IsPhantomDB, st.Example)))
			}
			return nil
		}); err != nil {
			return nil, err
		}
	}
	for i, st := range statements {
		theirs, ours := outlines[0][i], outlines[1][i]
		if len(theirs) == 0 || len(ours) == 0 || slices.Equal(theirs, ours) || len(notes) == maxDiffering {
			continue
		}
		notes = append(notes, errorkinds.Printable(fmt.Sprintf("The plan of %s differs, so its results may not carry over: your database has %s, and the copy %s.",
			cmp.Or(st.Place(), st.Short(60)), onlyIn(theirs, ours), onlyIn(ours, theirs))))
	}
	return notes, nil
}

// comparable returns the operators of an outline. Of PhantomDB only the scans count, since one node moves no rows between nodes.
func (s *Source) comparable(outline []string) (operators []string) {
	for _, line := range outline {
		if !s.IsPhantomDB || strings.Contains(line, " on ") {
			operators = append(operators, strings.TrimSpace(line))
		}
	}
	if s.IsPhantomDB {
		slices.Sort(operators)
	}
	return operators
}

func onlyIn(operators, others []string) string {
	own := slices.DeleteFunc(slices.Clone(operators), func(o string) bool { return slices.Contains(others, o) })
	if len(own) == 0 {
		own = operators
	}
	return strings.Join(own[:min(len(own), 3)], " and ")
}

// SearchPath returns the schemas in which a session looks for names, as a value of search_path for another role.
func SearchPath(ctx context.Context, config *pgconn.Config) (path string, err error) {
	err = sqladdress.With(ctx, config, func(conn *pgconn.PgConn) (err error) {
		path, err = sqlrows.Text(ctx, conn, "select array_to_string(array(select quote_ident(s) from unnest(current_schemas(false)) s), ', ')")
		return err
	})
	return path, err
}
