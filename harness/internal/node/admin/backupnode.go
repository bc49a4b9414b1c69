package admin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/cli"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/node/sqlshell"
)

// backupRetryTimeout is how long a command of a backup or a restore is retried at all addresses, while nodes restart or
// shards elect leaders.
const backupRetryTimeout = time.Minute

// A BackupNode sends the commands of package backup to nodes over SQL connections.
type BackupNode struct {
	config *pgconn.Config
	// onRetry is called once with the error if a command is retried for more than a second.
	onRetry func(error)
	once    sync.Once

	mu    sync.Mutex
	idle  []*pgconn.PgConn // guarded by mu
	turns int              // guarded by mu
}

// OpenBackupNode returns a BackupNode for an SQL address. It connects on first use.
func OpenBackupNode(address string) (*BackupNode, error) {
	config, err := sqladdress.Parse(address)
	if err != nil {
		return nil, err
	}
	if config.Database == "" { // PostgreSQL's default, a database named like the user, may not exist
		config.RuntimeParams["phantom.first_database"] = "on"
	}
	return &BackupNode{config: config}, nil
}

// Backup implements backup.Node. It retries transient errors with exponential backoff, for up to backupRetryTimeout.
func (n *BackupNode) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	deadline := time.Now().Add(backupRetryTimeout)
	for rest := 50 * time.Millisecond; ; rest = min(2*rest, 2*time.Second) {
		b, err := n.send(ctx, command, message)
		if err == nil || isPermanent(err) || ctx.Err() != nil || time.Now().After(deadline) {
			return b, err
		}
		if rest > time.Second && n.onRetry != nil {
			n.once.Do(func() { n.onRetry(err) })
		}
		select {
		case <-time.After(rest):
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// reportRetries makes p report why a command is retried.
func (n *BackupNode) reportRetries(p *cli.Progress, command string) {
	n.onRetry = func(err error) {
		text := strings.Join(strings.Fields(err.Error()), " ")
		p.Remark(fmt.Sprintf("phantom %s: retrying for up to %v: %s", command, backupRetryTimeout, text))
	}
}

// asInterrupted replaces "context canceled" by advice on how to continue after an interrupt.
func asInterrupted(ctx context.Context, err error, advice string) error {
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted: " + advice)
	}
	return err
}

// protocolViolation is how 0.1.0 answers a backup command: it takes the CALL for one without parameters.
const protocolViolation = "08P01"

// isPermanent reports whether a retry would return the same error.
func isPermanent(err error) bool {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return false
	}
	switch e.Code[:2] {
	case "08", "40", "53", "57", "XX":
		return e.Code == "XX001" || e.Code == protocolViolation
	}
	return true
}

// send makes one attempt at a command, over a pooled connection.
func (n *BackupNode) send(ctx context.Context, command string, message []byte) ([]byte, error) {
	conn, err := n.connection(ctx)
	if err != nil {
		return nil, err
	}
	const text, bytea = 25, 17
	r := conn.ExecParams(ctx, "call phantom_backup($1, $2)", [][]byte{[]byte(command), message}, []uint32{text, bytea}, []int16{0, 1}, []int16{1}).Read()
	if conn.IsClosed() {
		return nil, r.Err
	}
	n.mu.Lock()
	n.idle = append(n.idle, conn)
	n.mu.Unlock()
	if e := (*pgconn.PgError)(nil); errors.As(r.Err, &e) && e.Code == protocolViolation {
		return nil, fmt.Errorf("the server has no backups, like 0.1.0; docs/operating/upgrade.md has other ways to save and load its data: %w", r.Err)
	}
	if r.Err != nil {
		return nil, r.Err
	}
	if len(r.Rows) != 1 || len(r.Rows[0]) != 1 {
		return nil, fmt.Errorf("the server is not a PhantomDB node: %s returned %d rows, expected one", command, len(r.Rows))
	}
	return r.Rows[0][0], nil
}

// connection returns an idle connection or opens one. New connections start with a different address each time,
// to spread the work over all nodes.
func (n *BackupNode) connection(ctx context.Context) (*pgconn.PgConn, error) {
	n.mu.Lock()
	if last := len(n.idle) - 1; last >= 0 {
		conn := n.idle[last]
		n.idle = n.idle[:last]
		n.mu.Unlock()
		return conn, nil
	}
	turn := n.turns
	n.turns++
	n.mu.Unlock()
	c := n.config.Copy()
	all := append([]*pgconn.FallbackConfig{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...)
	turn %= len(all)
	all = append(all[turn:len(all):len(all)], all[:turn]...)
	c.Host, c.Port, c.TLSConfig, c.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
	conn, err := sqladdress.Connect(ctx, c)
	return conn, sqlshell.WithPortHint(err)
}

// Close closes the idle connections, even if ctx has ended.
func (n *BackupNode) Close(ctx context.Context) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, conn := range n.idle {
		_ = conn.Close(context.WithoutCancel(ctx)) // nothing depends on it
	}
	n.idle = nil
}

// complainOfBackup prints each line of an error on standard error, under the command's name. It drops the prefix of package
// backup, which would repeat the command's.
func complainOfBackup(c *cli.Console, command string, err error) {
	text := err.Error()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Hint != "" {
		text += "\n" + strings.TrimSpace(refusal.Detail+" "+refusal.Hint)
	}
	for line := range strings.SplitSeq(text, "\n") {
		c.Remark(command, "%s", strings.TrimPrefix(line, "backup: "))
	}
}
