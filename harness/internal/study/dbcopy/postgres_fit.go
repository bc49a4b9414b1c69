package dbcopy

import (
	"context"
	"fmt"
	"strconv"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/phantomdb/phantomdb/harness/internal/base/sqlrows"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
)

const (
	mib = 1 << 20
	// serverBytes are the templates and the least WAL of a server.
	serverBytes = 128 * mib
	// assumedMemoryBytes is for a system that does not report its memory.
	assumedMemoryBytes = 4 << 30
)

// A machine has the room for scratch servers. freeDiskBytes is 0 if it is unknown.
type machine struct {
	memoryBytes, addressSpaceBytes uint64
	freeDiskBytes                  int64
}

func thisMachine(freeDiskBytes int64) machine {
	memory, err := memlimit.FromSystem()
	if err != nil {
		memory = assumedMemoryBytes
	}
	if limit, err := memlimit.FromCgroup(); err == nil {
		memory = min(memory, limit)
	}
	return machine{memory, addressSpaceBytes(), freeDiskBytes}
}

// A ceiling is the highest value of a setting: in bytes or as a count, and as text.
type ceiling struct {
	amount int64
	text   string
}

// ceilings returns those under which some copies of a database fit the machine, or an error if its disk is too small. The planner reads
// none of these settings for a query.
func (m machine) ceilings(s *Source, databaseBytes, copies int64) (map[string]ceiling, error) {
	size := func(bytes int64) ceiling {
		n := max(bytes/mib, 1)
		return ceiling{n * mib, fmt.Sprint(n, "MB")}
	}
	// The buffers of all servers get half of the memory. Sessions and the load need the rest.
	buffers := int64(min(m.memoryBytes/2/uint64(copies), m.addressSpaceBytes/4))
	// A connection reserves about 50 kB of shared memory and 0.5 kB for each lock. Together they get a quarter of the buffers' size.
	locks, _ := strconv.ParseInt(s.Settings["max_locks_per_transaction"].Value, 10, 64)
	connections := max(buffers/4/(50_000+500*locks), 100)
	slots := ceiling{connections, fmt.Sprint(connections)}
	all := map[string]ceiling{
		"shared_buffers": size(buffers), "wal_buffers": size(buffers / 16), "min_dynamic_shared_memory": size(buffers / 16),
		"maintenance_work_mem": size(buffers / 2), "autovacuum_work_mem": size(buffers / 8),
		"max_connections": slots, "max_prepared_transactions": slots,
	}
	if m.freeDiskBytes == 0 {
		return all, nil
	}
	needed := copies * (databaseBytes + serverBytes)
	if needed > m.freeDiskBytes {
		return nil, fmt.Errorf("%d copies of %sB need %sB of disk, and %sB are free: set PHANTOM_DIR to a larger disk, "+
			"or give versus your own clones with --clone, or tune a server with --disposable",
			copies, textfmt.SI(float64(databaseBytes)), textfmt.SI(float64(needed)), textfmt.SI(float64(m.freeDiskBytes)))
	}
	wal := size((serverBytes + (m.freeDiskBytes-needed)/copies) / 2)
	all["max_wal_size"], all["min_wal_size"] = wal, wal
	return all, nil
}

// alterWithin changes a setting of the server, at most to its ceiling. It notes each lowered value once.
func (p *postgresCopy) alterWithin(ctx context.Context, conn *pgconn.PgConn, name, value string) error {
	if most, ok := p.ceilings[name]; ok && value != "" {
		rows, err := sqlrows.Query(ctx, conn, "select pg_size_bytes($1)", []byte(value))
		if err != nil {
			return err
		}
		if rows[0].Number(0) > float64(most.amount) {
			if !p.lowered[name+value] {
				p.lowered[name+value] = true
				p.note("To fit this machine, the copy had %s = %s instead of %s.", name, most.text, value)
			}
			value = most.text
		}
	}
	return conn.Exec(ctx, alterSystem(name, value)).Close()
}
