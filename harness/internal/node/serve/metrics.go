package serve

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"net/http"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/consensus"
	"github.com/phantomdb/phantomdb/consensus/transport"
	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/query/pgwire"
)

// serveMetrics serves the node's metrics to Prometheus. With the parameter "node" it omits those for which it asks other nodes: a scrape of
// all nodes otherwise costs the square of their number.
func (n *server) serveMetrics(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", exposition.ContentType)
	e := exposition.NewWriter(w)
	defer func() { _ = e.Flush() }() // an error means that the scraper has gone
	e.Metric("phantomdb_build_info", exposition.Gauge, "Version of PhantomDB and of Go; always 1.", exposition.Of(1, "version", version(), "go", runtime.Version()))
	started := n.ready.Load()
	asksOthers := !r.URL.Query().Has("node")
	if asksOthers {
		exposeScalars(e, flagGauge("phantomdb_ready", "1 if the node can serve clients, otherwise 0.", n.readinessError(r.Context()) == nil))
	}
	n.exposeProcess(e)
	n.exposeDisk(e)
	if !started {
		return
	}
	n.exposeClock(e)
	exposeSQL(e, n.sql.Stats())
	n.exposeAccount(e)
	waiting, queued, refused := n.node.Engine().Admission()
	exposeScalars(e,
		gauge("phantomdb_admission_waiting", "Statements that wait for memory, or for the turn of their transaction.", waiting),
		counter("phantomdb_admission_queued_total", "Statements that have had to wait for either.", queued),
		counter("phantomdb_admission_refused_total", "Statements that were refused after admission_timeout.", refused),
	)
	n.exposeReplicas(e)
	exposeTraffic(e, n.node.Cluster().Traffic())
	exposeCalls(e, n.node.Cluster().ServedCalls())
	n.exposeHealth(e)
	if asksOthers {
		status := n.poll.status(context.WithoutCancel(r.Context()), n.node.Cluster())
		exposeAvailability(e, status)
		exposeWeaknesses(e, weaknessesOf(status))
	}
}

// exposeAvailability writes which shards of the whole cluster cannot serve. Those that can have no series of their own, as
// every node reports all shards.
func exposeAvailability(e exposition.Writer, s *cluster.Status) {
	var samples []exposition.Sample
	for _, sh := range unavailableShards(s) {
		samples = append(samples, exposition.Of(1, "shard", fmt.Sprint(sh.ID), "reason", sh.Unavailable))
	}
	exposeScalars(e,
		gauge("phantomdb_shards", "Shards of the cluster.", len(s.Shards)),
		gauge("phantomdb_shards_unavailable", "Shards of the cluster that cannot serve requests, as this node sees them.", len(samples)),
	)
	if len(samples) > 0 {
		e.Metric("phantomdb_shard_unavailable", exposition.Gauge, "1 for each shard that cannot serve requests, with the reason.", samples...)
	}
}

// exposeClock writes the metrics of clock skew.
func (n *server) exposeClock(e exposition.Writer) {
	p := n.node.Participant()
	exposeScalars(e,
		flagGauge("phantomdb_clock_wrong", "1 if the node refuses transactions because its clock is wrong, otherwise 0.", p.CheckClock() != nil),
		gauge("phantomdb_clock_apart_seconds", "Lower bound of the largest clock offset to another node.", p.ClockOffsets().Worst.Seconds()),
		gauge("phantomdb_clock_bound_seconds", "Maximum clock offset between nodes (--clock-bound).", n.config.node.ClockBound.Seconds()),
	)
}

// exposeDisk writes the size of the node's directory and the free disk space.
func (n *server) exposeDisk(e exposition.Writer) {
	dir, size := n.config.node.Dir, int64(0)
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error { // files may be created and removed meanwhile
		if err != nil || d.IsDir() {
			return nil
		}
		if info, err := d.Info(); err == nil {
			size += info.Size()
		}
		return nil
	})
	exposeScalars(e, gauge("phantomdb_data_bytes", "Size of the files in the node's directory.", size))
	if u, err := vfs.Default.GetDiskUsage(dir); err == nil {
		exposeScalars(e, gauge("phantomdb_disk_free_bytes", "Free space of the file system with the node's directory.", u.AvailBytes))
	}
}

// A scalar is a metric with one sample and no labels.
type scalar struct {
	name, kind, help string
	value            float64
}

func gauge[T int | int64 | uint64 | float64](name, help string, value T) scalar {
	return scalar{name, exposition.Gauge, help, float64(value)}
}

// flagGauge returns a gauge that is 1 or 0.
func flagGauge(name, help string, set bool) scalar {
	if set {
		return gauge(name, help, 1)
	}
	return gauge(name, help, 0)
}

func counter(name, help string, value uint64) scalar {
	return scalar{name, exposition.Counter, help, float64(value)}
}

// exposeScalars writes each scalar to e as a metric with one sample.
func exposeScalars(e exposition.Writer, list ...scalar) {
	for _, s := range list {
		e.Metric(s.name, s.kind, s.help, exposition.Of(s.value))
	}
}

// exposeSQL writes the metrics of SQL connections and statements.
func exposeSQL(e exposition.Writer, s pgwire.Stats) {
	exposeScalars(e,
		gauge("phantomdb_sql_connections", "Open SQL connections.", s.Connections),
		counter("phantomdb_sql_accepted_total", "Accepted SQL connections.", s.Accepted),
		counter("phantomdb_sql_refused_total", "Refused SQL connections: connection limit reached, or authentication failed.", s.Refused),
		counter("phantomdb_sql_errors_total", "Failed statements.", s.Errors),
		counter("phantomdb_sql_canceled_total", "Canceled statements.", s.Canceled),
		counter("phantomdb_sql_defects_total", "Panics in statements, or in plan fragments from other nodes. The log has the details.", s.Defects),
		counter("phantomdb_sql_received_bytes_total", "Bytes received from SQL clients.", s.BytesIn),
		counter("phantomdb_sql_sent_bytes_total", "Bytes sent to SQL clients.", s.BytesOut),
	)
	var list []exposition.Sample
	total := uint64(0)
	for i, count := range s.Latency {
		total += count
		bound := math.Inf(1)
		if i < len(pgwire.Bounds) {
			bound = pgwire.Bounds[i].Seconds()
		}
		list = append(list, exposition.Bucket(float64(total), bound))
	}
	list = append(list, exposition.Sum(s.Busy.Seconds()), exposition.Count(float64(total)))
	e.Metric("phantomdb_sql_statement_seconds", exposition.Histogram, "Duration of statements.", list...)
}

// exposeReplicas writes the metrics of the node's replicas.
func (n *server) exposeReplicas(e exposition.Writer) {
	host := n.node.Cluster().Host()
	replicas, leads, stopped := 0, 0, 0
	host.Loads(func(_ consensus.GroupID, l consensus.Load) {
		replicas++
		if l.Leads {
			leads++
		}
		if l.Stopped != 0 {
			stopped++
		}
	})
	s, t, log := host.Stats(), n.node.Participant().Stats(), n.node.Cluster().LogStats()
	exposeScalars(e,
		gauge("phantomdb_replicas", "Replicas on the node.", replicas),
		gauge("phantomdb_replicas_leading", "Replicas on the node that lead their shard.", leads),
		gauge("phantomdb_replicas_stopped", "Replicas on the node that stopped after an error.", stopped),
		gauge("phantomdb_pending_bytes", "Size of writes that are queued or being replicated.", s.PendingBytes),
		counter("phantomdb_commands_applied_total", "Commands applied by replicas on the node.", s.Applied),
		counter("phantomdb_elections_won_total", "Elections won by replicas on the node.", s.Elections),
		counter("phantomdb_overloads_total", "Writes refused because of overload.", s.Overloads),
		counter("phantomdb_stalls_total", "Times the node stalled and lost its leaderships.", s.Stalls),
		counter("phantomdb_snapshots_sent_total", "Snapshots sent to other nodes.", s.SnapshotsSent),
		counter("phantomdb_snapshots_received_total", "Snapshots received from other nodes.", s.SnapshotsReceived),
		counter("phantomdb_distributed_transactions_total", "Multi-shard transactions coordinated by this node that have committed or aborted.", t.Commits),
		counter("phantomdb_forwarded_total", "Transactions of this node's clients that were sent to the leaseholder of their rows.", t.Forwards),
		counter("phantomdb_forwarded_lookups_total", "Forwarded transactions whose outcome was looked up, because no reply told it.", t.ForwardLookups),
		counter("phantomdb_forwarded_wasted_total", "Forwarded transactions without a result. Unless their outcome is unknown, they then run on this node.", t.ForwardsWasted),
		gauge("phantomdb_lock_waiters", "Requests that wait for a row lock in the shards that the node leads.", n.node.Participant().LockWaiters()),
		counter("phantomdb_log_syncs_total", "Syncs of the Raft log.", uint64(log.Syncs)),
		scalar{"phantomdb_log_sync_seconds_total", exposition.Counter, "Time spent in syncs of the Raft log.", log.SyncTime.Seconds()},
		counter("phantomdb_flushes_total", "Flushes of memtables to disk.", t.Flushes),
		counter("phantomdb_compactions_total", "Compactions of the storage engine.", t.Compactions),
		gauge("phantomdb_l0_sublevels", "Sublevels of the storage engine's level 0. From 20 on, writes are slowed down.", t.Sublevels),
		scalar{"phantomdb_write_throttle_seconds_total", exposition.Counter, "Time that writes have waited for compactions.", t.Throttled.Seconds()},
	)
}

// exposeTraffic writes the metrics of network traffic between nodes.
func exposeTraffic(e exposition.Writer, s transport.Stats) {
	var bytes, messages []exposition.Sample
	for class := range transport.Classes {
		for way, t := range map[string]transport.Traffic{"in": s.In[class], "out": s.Out[class]} {
			bytes = append(bytes, exposition.Of(float64(t.Bytes), "class", class.String(), "way", way))
			messages = append(messages, exposition.Of(float64(t.Messages), "class", class.String(), "way", way))
		}
	}
	e.Metric("phantomdb_wire_bytes_total", exposition.Counter, "Bytes exchanged with other nodes.", bytes...)
	e.Metric("phantomdb_wire_messages_total", exposition.Counter, "Messages exchanged with other nodes.", messages...)
	exposeScalars(e, counter("phantomdb_wire_reconnects_total", "Reconnections to other nodes.", s.Reconnects))
}

// exposeCalls writes what other nodes have asked this one for.
func exposeCalls(e exposition.Writer, calls map[string]uint64) {
	var samples []exposition.Sample
	for _, service := range slices.Sorted(maps.Keys(calls)) {
		samples = append(samples, exposition.Of(float64(calls[service]), "service", service))
	}
	if len(samples) > 0 {
		e.Metric("phantomdb_calls_served_total", exposition.Counter, "Calls of other nodes to this one, by service. The names of services can change between releases.", samples...)
	}
}
