package ddl

import (
	"fmt"

	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/system"
	"github.com/phantomdb/phantomdb/query/internal/state/runner"
	"github.com/phantomdb/phantomdb/query/value"
)

// requireColumnFormat refuses column types that nodes of the cluster's format do not know.
func (ch *Change) requireColumnFormat(columns []catalog.Column) error {
	for i := range columns {
		if err := ch.requireTypeFormat(columns[i].Type); err != nil {
			return err
		}
	}
	return nil
}

// requireTypeFormat refuses to store a type that nodes of the cluster's format do not know.
func (ch *Change) requireTypeFormat(t value.Type) error {
	if ch.Runner.Format() < meta.Format && t.Contains(ch.lacksKind) {
		return runner.ErrBeforeUpgrade(fmt.Sprintf("storing type %s is", system.TypeText(t)), "Nodes of the old version cannot read it.")
	}
	return nil
}

// lacksKind reports whether some nodes may not know a kind.
func (ch *Change) lacksKind(k value.Kind) bool { return k.Info().Format > ch.Runner.Format() }
