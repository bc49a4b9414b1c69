package archive

import (
	"context"
	"errors"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// A Server executes the commands of package backup on a node. It is safe for concurrent use.
type Server struct {
	Node   *cluster.Node
	Client *txn.Client
	// Cover creates shards for the parts of a span that have none.
	Cover func(ctx context.Context, span meta.Span) error
	// Catalog reads and restores the definitions of tables.
	Catalog Catalog
	// Done receives the time of the snapshot of each complete backup. It may be nil.
	Done func(time.Time)
}

// maxHold bounds the protection of a snapshot by one command. The client renews it, so that after a failure of the
// client the protection ends soon.
const maxHold = 10 * time.Minute

// Do executes a command of a backup or a restore, such as CommandBegin or CommandRead. message is the encoded request,
// and the result is the encoded answer.
func (s *Server) Do(ctx context.Context, command string, message []byte) ([]byte, error) {
	switch command {
	case CommandBegin:
		return ServeCommand(message, func(q *Begin, _ []byte) (*Snapshot, []byte, error) {
			a, err := s.begin(ctx, q)
			return a, nil, err
		})
	case CommandHold:
		return ServeCommand(message, func(q *Hold, _ []byte) (*struct{}, []byte, error) {
			return nil, nil, s.hold(ctx, q)
		})
	case CommandDone:
		return ServeCommand(message, func(q *Done, _ []byte) (*struct{}, []byte, error) {
			if s.Done != nil {
				s.Done(q.Time)
			}
			return nil, nil, nil
		})
	case CommandRead:
		return ServeCommand(message, func(q *Read, _ []byte) (*Block, []byte, error) {
			b, err := s.read(ctx, q)
			if err != nil {
				return nil, nil, err
			}
			return b, b.Data, nil
		})
	case CommandPrepare:
		return ServeCommand(message, func(q *Prepare, rows []byte) (*Prepared, []byte, error) {
			a, err := s.prepare(ctx, q, rows)
			return a, nil, err
		})
	case CommandWrite:
		return ServeCommand(message, func(q *Write, block []byte) (*struct{}, []byte, error) {
			return nil, nil, s.write(ctx, q, block)
		})
	case CommandFinish:
		return ServeCommand(message, func(q *Prepare, rows []byte) (*struct{}, []byte, error) {
			return nil, nil, s.finish(ctx, q, rows)
		})
	case CommandCancel:
		return ServeCommand(message, func(q *Prepare, rows []byte) (*struct{}, []byte, error) {
			return nil, nil, s.cancel(ctx, q, rows)
		})
	}
	return nil, sqlstate.New(sqlstate.NotInPrerequisiteState, "command %q: this node supports the commands of version %d: use this node's version of phantom", command, VersionTableRules)
}

// ServeCommand decodes a command, runs it and encodes the result.
func ServeCommand[Q, A any](message []byte, do func(*Q, []byte) (*A, []byte, error)) ([]byte, error) {
	q := new(Q)
	data, err := Decode(message, q)
	if err != nil {
		return nil, err
	}
	a, out, err := do(q, data)
	if err != nil {
		return nil, err
	}
	return Encode(a, out)
}

// checkVersion returns an error unless this node supports the client's version of the backup commands.
func checkVersion(v int) error {
	if v < 1 || v > VersionTableRules {
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "commands of version %d, expected 1 to %d: use this node's version of phantom", v, VersionTableRules)
	}
	return nil
}

// snapshotTime returns the timestamp of a snapshot, and its time on the wall clock. asOf is zero for the present.
func (s *Server) snapshotTime(ctx context.Context, asOf time.Time) (hlc.Timestamp, time.Time, error) {
	tx, err := s.Client.Begin(ctx, txn.TxOptions{ReadOnly: true})
	if err != nil {
		return 0, asOf, err
	}
	tx.Rollback(ctx)
	switch now := tx.Time(); {
	case asOf.After(now):
		return 0, asOf, sqlstate.New(sqlstate.InvalidParameterValue, "%s is in the future: the node's time is %s", asOf.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	case !asOf.IsZero(): // by the difference, since cluster time need not be that of the wall clock
		return max(1, tx.At().Add(asOf.Sub(now))), asOf, nil
	}
	// Commits on a node whose clock is ahead may have higher timestamps than this transaction. Use a timestamp above
	// all of them, and wait as long, so that reads at it do not push later commits far ahead.
	reach := s.Client.MaxUncertainty()
	select {
	case <-time.After(reach):
		return tx.At().Add(reach), tx.Time().Add(reach), nil
	case <-ctx.Done():
		return 0, asOf, context.Cause(ctx)
	}
}

// begin chooses the timestamp of a snapshot, protects the snapshot from garbage collection, and lists the spans to read.
func (s *Server) begin(ctx context.Context, q *Begin) (*Snapshot, error) {
	if err := checkVersion(q.Version); err != nil {
		return nil, err
	}
	at, wall, err := s.snapshotTime(ctx, q.AsOf)
	if err != nil {
		return nil, err
	}
	view, err := s.Node.Latest(ctx) // with an older one, the snapshot could have rows of a later format than it names
	if err != nil {
		return nil, err
	}
	a := &Snapshot{Cluster: s.Node.Cluster(), Format: view.Format, At: uint64(at), Time: wall, Catalog: SpanOf(s.Catalog.Span())}
	for _, r := range s.Node.Parts(meta.Span{}) {
		a.Shards = append(a.Shards, SpanOf(r.Span))
	}
	if err := s.hold(ctx, &Hold{At: a.At, For: q.For, Spans: a.Shards}); errors.Is(err, txn.ErrSnapshotTooOld) && !q.AsOf.IsZero() {
		return nil, sqlstate.New(sqlstate.SnapshotTooOld, "the rows as of %s are no longer kept", q.AsOf.UTC().Format(time.RFC3339)).
			With("", "Choose a later time or an earlier backup. The nodes' --history says how long rows are kept.")
	} else if err != nil {
		return nil, err
	}
	catalog := s.Catalog.Span()
	err = s.Client.Run(ctx, txn.TxOptions{At: at}, func(tx *txn.Tx) error {
		spans := []meta.Span{{End: catalog.Start}, catalog, {Start: catalog.End}}
		if q.Database != "" {
			rows, err := s.Catalog.Rows(ctx, tx, q.Database)
			if err != nil {
				return err
			}
			spans = append([]meta.Span{catalog}, rows...)
		} else if len(s.Node.Parts(catalog)) == 0 { // no statement has run yet
			a.Areas = Areas(spans, nil)
			return nil
		}
		dropped, err := s.Catalog.Dropped(ctx, tx)
		a.Areas = Areas(spans, dropped)
		return err
	})
	return a, err
}

// SpanOf returns a span for a message.
func SpanOf(s meta.Span) Span { return Span{Start: []byte(s.Start), End: []byte(s.End)} }

func (s Span) metaSpan() meta.Span { return meta.Span{Start: string(s.Start), End: string(s.End)} }

// hold protects the versions at the timestamp of a backup from garbage collection for a while.
func (s *Server) hold(ctx context.Context, q *Hold) error {
	d := time.Duration(q.For) * time.Second
	if d <= 0 || d > maxHold {
		return sqlstate.New(sqlstate.NotInPrerequisiteState, "cannot hold a snapshot for %v: the duration must be positive and at most %v", d, maxHold)
	}
	if len(q.Spans) == 0 {
		return nil
	}
	// One protection for all spans, which are in order: a shard into which many of them have merged would reach its limit. It expires, so it
	// need not be released.
	_, err := s.Client.Protect(ctx, string(q.Spans[0].Start), string(q.Spans[len(q.Spans)-1].End), timestamp(q.At), d)
	return err
}
