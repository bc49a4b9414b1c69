package probe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqlmark"
	"github.com/phantomdb/phantomdb/harness/load"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// The statements of a probe. Each row counts its writes, so that the next write reveals any acknowledged write that
// was lost.
const (
	probeTable = `create table phantom_probe (id text primary key, writes bigint not null, at timestamptz not null)`
	probeOld   = `delete from phantom_probe where at < now() - interval '30 days'`
	probeWrite = `insert into phantom_probe (id, writes, at) values ($1, 1, now())
		on conflict (id) do update set writes = phantom_probe.writes + 1, at = now() returning writes`
	probeRead   = `select writes from phantom_probe where id = $1`
	probePing   = `select 0` // until there is a row to read
	probeDelete = `delete from phantom_probe where id = $1 returning writes`
)

const mark sqlmark.Mark = "phantom probe"

var markedTable = sqlmark.Table("phantom_probe")

// errSkipped is the error of an operation that was not sent, because the previous one exceeded the timeout.
var errSkipped = fmt.Errorf("not sent, because the previous operation took too long: %w", context.DeadlineExceeded)

// undefinedTable is the SQLSTATE for a missing table.
const undefinedTable = "42P01"

// A Prober sends operations to the nodes of a database at a fixed rate. Each node has its own goroutine and
// connection.
type Prober struct {
	config   *Config
	clock    measure.Clock
	tally    *tally
	nodes    []*probedNode
	creating sync.Mutex // held while the table is created
}

// A probedNode is a node with the row that the probe writes there.
type probedNode struct {
	name   string
	config *pgconn.Config
	id     string

	// Owned by the node's goroutine.
	conn        *pgconn.PgConn
	connectedAt time.Duration // when conn was opened

	mu   sync.Mutex
	acks []ack // latest acknowledged writes, oldest first; guarded by mu
}

// An ack is an acknowledged write, with the row's count after it.
type ack struct {
	writes int64
	at     time.Duration
}

// maxAcks bounds the acknowledgements that are kept of a row. At the highest rate they cover at least a second.
const maxAcks = 128

// New returns a prober of the configured nodes, each with an id that is unique to this run. It does not connect yet.
func New(config *Config) *Prober {
	p := &Prober{config: config, clock: measure.StartClock()}
	names, run := []string{}, rand.Text()
	for i, c := range config.nodes {
		n := &probedNode{name: sqladdress.NodeName(c.Host, c.Port), config: c, id: fmt.Sprintf("%s-%d", run, i+1)}
		p.nodes, names = append(p.nodes, n), append(names, n.name)
	}
	p.tally = newTally(p.clock, names)
	return p
}

// Run probes all nodes until the duration is over or ctx ends, and then deletes its rows.
func (p *Prober) Run(ctx context.Context) {
	var work sync.WaitGroup
	for i := range p.nodes {
		work.Go(func() { p.probeNode(ctx, i) })
	}
	work.Wait()
	p.DeleteRows(context.WithoutCancel(ctx))
}

// probeNode alternates writes and reads at one node, at a fixed rate (open loop). If an operation exceeds the
// timeout, those that were due meanwhile count as failed and are not sent. A recovering database therefore gets
// no burst of requests.
func (p *Prober) probeNode(ctx context.Context, node int) {
	starts := load.Constant(p.config.rate/float64(len(p.nodes))).Starts(time.Hour, 0)
	offset := time.Duration(float64(node) / p.config.rate * float64(time.Second))
	for turn := 0; ; turn++ {
		due := starts() + offset
		if p.config.duration > 0 && due >= p.config.duration || !p.waitUntil(ctx, due) {
			return
		}
		if p.clock.Now()-due > p.config.timeout {
			p.tally.recordFailure(node, kindOfTurn(turn), due, errSkipped)
			continue
		}
		// An interrupt lets the current operation finish, so that its outcome is known.
		if kind, err := p.ProbeOnce(context.WithoutCancel(ctx), node, turn); err != nil {
			p.tally.recordFailure(node, kindOfTurn(turn), due, err)
		} else {
			p.tally.recordSuccess(node, kind, due)
		}
	}
}

func kindOfTurn(turn int) Kind { return [...]Kind{KindWrite, KindRead}[turn%2] }

// waitUntil waits until an operation is due. It returns false if ctx ends first.
func (p *Prober) waitUntil(ctx context.Context, due time.Duration) bool {
	return pace.Sleep(ctx, due-p.clock.Now())
}

// ProbeOnce writes at a node in even turns, and reads another node's row there in odd turns. It connects first if there is no
// connection or that is older than --reconnect; the kind is KindConnect then. It closes the connection after an error.
func (p *Prober) ProbeOnce(ctx context.Context, node, turn int) (kind Kind, err error) {
	ctx, cancel := context.WithTimeout(ctx, p.config.timeout)
	defer cancel()
	n := p.nodes[node]
	if n.conn != nil && p.clock.Now()-n.connectedAt >= p.config.reconnect {
		n.disconnect(ctx)
	}
	kind = kindOfTurn(turn)
	do := kind
	if n.conn == nil {
		kind = KindConnect
		if n.conn, err = sqladdress.Connect(ctx, n.config); err != nil {
			n.conn = nil
			return kind, err
		}
		n.connectedAt = p.clock.Now()
	}
	if do == KindWrite {
		err = p.write(ctx, n)
	} else {
		// The other nodes in turn, or the node itself if it is the only one.
		other := (node + 1 + turn/2%max(1, len(p.nodes)-1)) % len(p.nodes)
		err = p.read(ctx, node, p.nodes[other])
	}
	if err != nil {
		n.disconnect(ctx)
	}
	return kind, err
}

// disconnect closes the connection.
func (n *probedNode) disconnect(ctx context.Context) {
	if n.conn != nil {
		_ = n.conn.Close(ctx) // nothing depends on it
		n.conn = nil
	}
}

// write increments the count of a node's row, and records the acknowledgement. It creates the table if that is missing. A
// count that is too low is tallied as lost writes. It may be too high, because a failed write may have been committed.
func (p *Prober) write(ctx context.Context, n *probedNode) error {
	writes, err := queryInt(ctx, n.conn, probeWrite, n.id)
	var refused *pgconn.PgError
	if errors.As(err, &refused) && refused.Code == undefinedTable {
		if err := p.createTable(ctx, n.conn); err != nil {
			return err
		}
		writes, err = queryInt(ctx, n.conn, probeWrite, n.id)
	}
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if last := n.lastAcknowledged(); writes <= last {
		p.tally.recordLost(last + 1 - writes)
		n.acks = nil // other nodes may still see the lost writes
	}
	if len(n.acks) == maxAcks {
		n.acks = append(n.acks[:0], n.acks[1:]...)
	}
	n.acks = append(n.acks, ack{writes, p.clock.Now()})
	return nil
}

// lastAcknowledged returns the count of the last acknowledged write. The caller holds mu or has exclusive
// access.
func (n *probedNode) lastAcknowledged() int64 {
	if len(n.acks) == 0 {
		return 0
	}
	return n.acks[len(n.acks)-1].writes
}

// createTable creates the table unless it exists.
func (p *Prober) createTable(ctx context.Context, conn *pgconn.PgConn) error {
	p.creating.Lock()
	defer p.creating.Unlock()
	err := mark.Create(ctx, conn, markedTable, probeTable)
	if err != nil {
		if exists, _ := mark.Check(ctx, conn, markedTable); exists { // another probe was faster
			return nil
		}
	}
	return err
}

// read reads the row of another node, and records its staleness: the age of the oldest acknowledged write that the read did
// not see. If that row has no acknowledged write yet, it only sends probePing.
func (p *Prober) read(ctx context.Context, node int, of *probedNode) error {
	began := p.clock.Now()
	of.mu.Lock()
	acks := append([]ack(nil), of.acks...)
	of.mu.Unlock()
	if len(acks) == 0 {
		_, err := queryInt(ctx, p.nodes[node].conn, probePing)
		return err
	}
	writes, err := queryInt(ctx, p.nodes[node].conn, probeRead, of.id)
	if err != nil {
		return err
	}
	lag := time.Duration(0)
	for _, a := range acks {
		if a.writes > writes {
			lag = began - a.at
			break
		}
	}
	p.tally.recordLag(node, lag, lag > p.config.lag)
	return nil
}

// queryInt runs a statement that returns one integer. The result is 0 if there is no row.
func queryInt(ctx context.Context, conn *pgconn.PgConn, statement string, args ...string) (int64, error) {
	var values [][]byte
	for _, a := range args {
		values = append(values, []byte(a))
	}
	r := conn.ExecParams(ctx, statement, values, nil, nil, nil).Read()
	if r.Err != nil || len(r.Rows) == 0 {
		return 0, r.Err
	}
	return strconv.ParseInt(string(r.Rows[0][0]), 10, 64)
}

// DeleteRows deletes the probe's rows. At the node where a row was written, the deletion also checks its last
// write. At other nodes it does not, because an earlier attempt that returned an error may have deleted the row.
// Rows that cannot be deleted are left to a later probe. At the end DeleteRows calls deleteOldRows and closes all connections.
func (p *Prober) DeleteRows(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.config.timeout)
	defer cancel()
	for i, row := range p.nodes {
		for k := range p.nodes {
			n := p.nodes[(i+k)%len(p.nodes)]
			if n.conn == nil {
				continue
			}
			writes, err := queryInt(ctx, n.conn, probeDelete, row.id)
			if err != nil {
				n.disconnect(ctx)
				continue
			}
			if last := row.lastAcknowledged(); k == 0 && writes < last {
				p.tally.recordLost(last - writes)
			}
			break
		}
	}
	p.deleteOldRows(ctx)
	for _, n := range p.nodes {
		n.disconnect(ctx)
	}
}

// deleteOldRows deletes the rows that killed probes left more than 30 days ago, if a probe has made the table. If that fails at all connected nodes, it is
// left to the next probe.
func (p *Prober) deleteOldRows(ctx context.Context) {
	for _, n := range p.nodes {
		if n.conn == nil {
			continue
		}
		_, err := mark.Check(ctx, n.conn, markedTable)
		if err == nil && n.conn.Exec(ctx, probeOld).Close() == nil {
			return
		}
	}
}
