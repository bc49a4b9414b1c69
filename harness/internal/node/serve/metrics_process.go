package serve

import (
	"math"

	"github.com/phantomdb/phantomdb/harness/internal/base/exposition"
	"github.com/phantomdb/phantomdb/harness/measure"
)

// exposeProcess writes the metrics of the operating system and the Go runtime.
func (n *server) exposeProcess(e exposition.Writer) {
	n.metering.Lock()
	defer n.metering.Unlock()
	n.meters.Read(n.reading)
	for i, m := range n.meters.List() {
		v := n.reading.Values[i]
		if math.IsNaN(v) {
			continue
		}
		if m.Unit == "ns" {
			v /= 1e9
		}
		name := "phantomdb_" + exposition.Name(m.Name, m.Unit, m.Kind == measure.Counter)
		e.Metric(name, string(m.Kind), processHelp[name]+" From "+m.Source+".", exposition.Of(v))
	}
}

// processHelp describes the meters of package measure, by the name of their metric. A platform may lack some of them.
var processHelp = map[string]string{
	"phantomdb_allocated_bytes_total":                "Bytes allocated on the Go heap.",
	"phantomdb_allocated_objects_total":              "Objects allocated on the Go heap.",
	"phantomdb_cgroup_psi_cpu_full_seconds_total":    "Time in which all non-idle tasks of the node's cgroup were stalled on CPU.",
	"phantomdb_cgroup_psi_cpu_some_seconds_total":    "Time in which at least one task of the node's cgroup was stalled on CPU.",
	"phantomdb_cgroup_psi_io_full_seconds_total":     "Time in which all non-idle tasks of the node's cgroup were stalled on I/O.",
	"phantomdb_cgroup_psi_io_some_seconds_total":     "Time in which at least one task of the node's cgroup was stalled on I/O.",
	"phantomdb_cgroup_psi_memory_full_seconds_total": "Time in which all non-idle tasks of the node's cgroup were stalled on memory.",
	"phantomdb_cgroup_psi_memory_some_seconds_total": "Time in which at least one task of the node's cgroup was stalled on memory.",
	"phantomdb_context_switches_forced_total":        "Involuntary context switches of the process.",
	"phantomdb_context_switches_voluntary_total":     "Voluntary context switches of the process.",
	"phantomdb_cpu0_frequency_hertz":                 "Clock frequency of the first CPU.",
	"phantomdb_cpu_system_seconds_total":             "CPU time of the process in the kernel.",
	"phantomdb_cpu_user_seconds_total":               "CPU time of the process in user mode.",
	"phantomdb_gc_cpu_seconds_total":                 "Estimated CPU time of Go's garbage collector.",
	"phantomdb_gc_cycles_total":                      "Completed cycles of Go's garbage collector.",
	"phantomdb_go_memory_bytes":                      "Memory mapped by the Go runtime.",
	"phantomdb_goroutines":                           "Live goroutines.",
	"phantomdb_heap_live_bytes":                      "Go heap that the last garbage collection found live.",
	"phantomdb_heap_objects_bytes":                   "Go heap occupied by objects, including dead ones that are not yet freed.",
	"phantomdb_machine_cpu_seconds_total":            "Busy time of all CPUs of the machine.",
	"phantomdb_machine_idle_seconds_total":           "Idle time of all CPUs of the machine, including I/O wait.",
	"phantomdb_machine_steal_seconds_total":          "CPU time that the hypervisor gave to other machines.",
	"phantomdb_mutex_wait_seconds_total":             "Time that goroutines were blocked on mutexes.",
	"phantomdb_os_read_bytes_total":                  "Bytes that the process read from storage devices.",
	"phantomdb_os_read_call_bytes_total":             "Bytes of the read system calls of the process, from files and sockets.",
	"phantomdb_os_read_calls_total":                  "Read system calls of the process.",
	"phantomdb_os_write_bytes_total":                 "Bytes of the page cache that the process made dirty. A small write can count as a whole folio.",
	"phantomdb_os_write_call_bytes_total":            "Bytes of the write system calls of the process. Messages to nodes and SQL clients use other calls.",
	"phantomdb_os_write_calls_total":                 "Write system calls of the process.",
	"phantomdb_page_faults_major_total":              "Major page faults of the process.",
	"phantomdb_psi_cpu_full_seconds_total":           "Time in which all non-idle tasks of the machine were stalled on CPU.",
	"phantomdb_psi_cpu_some_seconds_total":           "Time in which at least one task of the machine was stalled on CPU.",
	"phantomdb_psi_io_full_seconds_total":            "Time in which all non-idle tasks of the machine were stalled on I/O.",
	"phantomdb_psi_io_some_seconds_total":            "Time in which at least one task of the machine was stalled on I/O.",
	"phantomdb_psi_memory_full_seconds_total":        "Time in which all non-idle tasks of the machine were stalled on memory.",
	"phantomdb_psi_memory_some_seconds_total":        "Time in which at least one task of the machine was stalled on memory.",
	"phantomdb_rss_bytes":                            "Resident memory of the process.",
	"phantomdb_rss_peak_bytes":                       "Peak resident memory of the process.",
	"phantomdb_threads":                              "Operating system threads of the process.",
}
