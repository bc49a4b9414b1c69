package runner

import (
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// Format returns the cluster's format, as far as this node knows. Newer formats must neither be stored
// nor sent to other nodes.
func (r *Runner) Format() uint64 { return max(r.Node.Format(), meta.MinFormat) }

// SupportsFormat reports whether all nodes of the cluster support a format.
func (r *Runner) SupportsFormat(format uint64) bool { return r.Node.Format() >= format }

// ErrBeforeUpgrade returns the error for a feature that nodes of older releases do not know. subject is the subject and verb of the
// message, such as "views with a locking clause are".
func ErrBeforeUpgrade(subject, detail string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "%s not supported before the cluster's upgrade is finished", subject).
		With(detail, "When all nodes run the new version, finish the upgrade with phantom upgrade --raise.")
}
