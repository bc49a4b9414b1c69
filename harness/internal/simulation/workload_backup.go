package simulation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/phantomdb/phantomdb/query/backup"
	"github.com/phantomdb/phantomdb/query/sqlstate"
	"github.com/phantomdb/phantomdb/query/value"
)

// backups backs the cluster up during transfers, and restores their table under another name. The copy must keep the invariant.
// An interrupted restore continues on another node.
type backups struct {
	transfers
	working     bool // one client at a time
	count       int
	pending     bool // the last backup is not restored yet
	interrupted bool // its restore has failed, perhaps only to report its success
}

// A backupNode sends the commands of a backup by SQL, as phantom backup does.
type backupNode struct{ p *process }

func (n backupNode) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	s := n.p.Engine().Session()
	defer s.Close(ctx)
	r, err := s.Run(ctx, "call phantom_backup($1, $2)", value.NewText(command), value.NewBytes(string(message)))
	if err != nil {
		return nil, err
	}
	return []byte(r.Rows[0][0].Text()), nil
}

// expects includes the timeout of a restore, whose splits wait for merges.
func (b *backups) expects(code sqlstate.Code) bool {
	return code == sqlstate.QueryCanceled || b.transfers.expects(code)
}

func (b *backups) step(ctx context.Context, c *client) error {
	if b.working || c.IntN(4) > 0 {
		return b.transfers.step(ctx, c)
	}
	b.working = true
	defer func() { b.working = false }()
	if !b.pending {
		return b.create(ctx, c)
	}
	return b.restore(ctx, c)
}

func (b *backups) create(ctx context.Context, c *client) error {
	var archive bytes.Buffer
	err := runTool(ctx, c, "back up", func(ctx context.Context) error {
		_, err := backup.Stream(ctx, backupNode{c.process}, &archive, backup.CreateOptions{})
		return err
	})
	if err != nil {
		return err
	}
	b.count++
	b.pending = true
	return os.WriteFile(b.path(c), archive.Bytes(), 0o600)
}

func (b *backups) path(c *client) string { return filepath.Join(c.w.Dir, "backup.tar") }

func (b *backups) restore(ctx context.Context, c *client) error {
	restored := transfers{table: fmt.Sprint("restored", b.count)}
	err := runTool(ctx, c, "restore as "+restored.table, func(ctx context.Context) error {
		from, err := backup.Open(b.path(c))
		if err != nil {
			return err
		}
		_, err = backup.Restore(ctx, backupNode{c.process}, from, backup.RestoreOptions{Table: b.table, As: restored.table, Verify: true})
		return errors.Join(err, from.Close())
	})
	if finished := b.interrupted && sqlstate.Of(err) == sqlstate.DuplicateTable; err != nil && !finished {
		b.interrupted = true
		return err
	}
	b.pending, b.interrupted = false, false
	c.w.sometimes("table restored")
	if err := restored.check(ctx, c); err != nil {
		return err
	}
	return c.exec(ctx, "drop table "+restored.table)
}

func (b *backups) check(ctx context.Context, c *client) error {
	if b.pending {
		if err := b.restore(ctx, c); err != nil {
			return err
		}
	}
	return b.transfers.check(ctx, c)
}

// runTool runs a backup or a restore. These notice their timeout also between statements.
func runTool(ctx context.Context, c *client, text string, tool func(context.Context) error) error {
	err := c.do(ctx, text, tool)
	if errors.Is(err, context.DeadlineExceeded) {
		return sqlstate.New(sqlstate.QueryCanceled, "%w", err)
	}
	return err
}
