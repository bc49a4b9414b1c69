package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/phantomdb/phantomdb/query/sqlstate"
)

// copyHold is how long a step of CopyDatabase protects its snapshot, in seconds.
const copyHold = 120

// CopyDatabase restores a snapshot of a database under another name, without a file. It first removes what an interrupted copy to that
// name has left.
func (s *Server) CopyDatabase(ctx context.Context, name, as string) error {
	from, err := s.begin(ctx, &Begin{Version: Version, For: copyHold, Database: name})
	if err != nil {
		return err
	}
	var catalog []byte
	err = s.eachBlock(ctx, from, from.Catalog, func(b *Block) error {
		catalog = append(catalog, b.Data...)
		return nil
	})
	q := &Prepare{Version: Version, ID: fmt.Sprintf("copy%x", sha256.Sum256([]byte(as))), Spans: from.Shards, Format: from.Format, Database: name, As: as, Bare: true}
	if err == nil {
		err = s.cancel(ctx, q, catalog)
	}
	if err != nil {
		return err
	}
	q.attempt = rand.Uint64() | 1
	if err = s.copyRows(ctx, from, q, catalog); err != nil {
		ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer stop()
		_ = s.cancel(ctx, q, catalog) // otherwise the next copy to this name does it
	}
	return err
}

func errOtherCopy(q *Prepare) error {
	return sqlstate.New(sqlstate.DuplicateDatabase, "database %q is being created by another session", q.As)
}

func (s *Server) copyRows(ctx context.Context, from *Snapshot, q *Prepare, catalog []byte) error {
	to, err := s.prepare(ctx, q, catalog)
	held := time.Now()
	for _, area := range from.Areas {
		if err != nil || bytes.Compare(area.Start, from.Catalog.End) < 0 {
			continue
		}
		err = s.eachBlock(ctx, from, area, func(b *Block) error {
			err := s.write(ctx, &Write{ID: q.ID, Attempt: to.Attempt, Start: area.Start, Digest: b.Digest}, b.Data)
			if err != nil || time.Since(held) < copyHold*time.Second/3 {
				return err
			}
			held = time.Now()
			return s.hold(ctx, &Hold{At: from.At, For: copyHold, Spans: from.Shards})
		})
	}
	if err != nil {
		return err
	}
	return s.finish(ctx, q, catalog)
}

// eachBlock calls visit for the blocks of a span that have rows.
func (s *Server) eachBlock(ctx context.Context, from *Snapshot, span Span, visit func(*Block) error) error {
	for {
		b, err := s.read(ctx, &Read{At: from.At, Span: span})
		if err == nil && b.Rows > 0 {
			err = visit(b)
		}
		if err != nil || len(b.Next) == 0 {
			return err
		}
		span.Start = b.Next
	}
}
