package query

import (
	"fmt"
	"slices"

	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// smallNumerics is the cluster format from which on numerics can have more than formerScale decimal
// places. In older formats such numerics are neither stored nor sent to other nodes.
const (
	smallNumerics = 2
	formerScale   = 38
)

// uuids is the cluster format from which on there are uuids. Nodes of older releases cannot read them.
const uuids = 2

// isNew reports whether nodes whose format is 1 cannot read a value.
func isNew(v value.Value) bool { return v.Kind() >= value.UUID || isSmall(v) }

// checkKinds refuses columns that nodes of older releases do not know.
func (e *Engine) checkKinds(columns []catalog.Column) error {
	for _, c := range columns {
		if c.Type.Kind >= value.UUID && !e.supportsFormat(uuids) {
			return errBeforeUpgrade(fmt.Sprintf("column %q of type %v is", c.Name, c.Type), "Nodes of the old version cannot read it.")
		}
		if c.Generated != "" && !e.supportsFormat(catalog.FormatTypes) {
			return errBeforeUpgrade("generated columns are", "Nodes of the old version would not compute them.")
		}
	}
	return nil
}

func isSmall(v value.Value) bool {
	return v.Kind() == value.Numeric && v.Decimal().Scale() > formerScale
}

// errBeforeUpgrade refuses what nodes of older releases do not know, such as "sequences are".
func errBeforeUpgrade(what, detail string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s not supported before the cluster's upgrade is finished", what).
		With(detail, "When all nodes run the new version, finish the upgrade with phantom upgrade --raise.")
}

// supportsFormat reports whether all nodes of the cluster support a format.
func (e *Engine) supportsFormat(format uint64) bool {
	s, _ := e.n.View()
	return s != nil && s.Format >= format
}

// toStoredForm converts rows to the cluster's format: it rounds numerics, or returns an error if little
// would be left of them.
func (e *Engine) toStoredForm(rows [][]value.Value) ([][]value.Value, error) {
	if e.supportsFormat(smallNumerics) || !slices.ContainsFunc(rows, func(r []value.Value) bool { return slices.ContainsFunc(r, isSmall) }) {
		return rows, nil
	}
	next := make([][]value.Value, len(rows))
	for i, r := range rows {
		next[i] = slices.Clone(r)
		for j, v := range r {
			if isSmall(v) {
				d, err := v.Decimal().Within(formerScale)
				if err != nil {
					return nil, err
				}
				next[i][j] = value.NewDecimal(d)
			}
		}
	}
	return next, nil
}
