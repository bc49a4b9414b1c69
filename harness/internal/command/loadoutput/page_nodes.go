package loadoutput

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/artifact"
	"github.com/phantomdb/phantomdb/harness/internal/base/pace"
	"github.com/phantomdb/phantomdb/harness/internal/base/textfmt"
	"github.com/phantomdb/phantomdb/harness/internal/drive/serverusage"
	"github.com/phantomdb/phantomdb/harness/internal/present/latencyseries"
	"github.com/phantomdb/phantomdb/harness/internal/present/livepage"
	"github.com/phantomdb/phantomdb/harness/internal/study/loadresult"
)

// scrapeTimeout is the timeout for reading the metrics of a node, so that a stalled node does not delay the others.
const scrapeTimeout = 500 * time.Millisecond

// A watchedNode is a node on the live page.
type watchedNode struct {
	serverusage.Node
	current   map[string]float64 // its metrics; nil while it does not answer
	previous  map[string]float64 // when it answered last
	openMarks map[string]func()  // functions that end the marks of its background work
}

// A usage has the resources that all nodes have used since the start.
type usage struct {
	at           time.Time
	cpu, written float64 // in seconds and bytes
}

// drawsLeads reports whether a chart has a line for each node, with the shards that it leads.
func (w *page) drawsLeads() bool { return len(w.nodes) > 1 && len(w.nodes) <= livepage.MaxKinds }

// nodeCharts returns the charts of the nodes' metrics.
func (w *page) nodeCharts() []livepage.Chart {
	if len(w.nodes) == 0 {
		return nil
	}
	all := []livepage.Chart{{Title: "CPU time per transaction, all nodes", Unit: "ns", Lines: []string{"CPU"}}}
	if !w.load.SimulatesSyncs {
		all = append(all, livepage.Chart{Title: "Writes to files and sockets per transaction", Unit: "B", Lines: []string{"all nodes"}})
	}
	if w.drawsLeads() {
		leads := livepage.Chart{Title: "Shards that a node leads", Unit: "1"}
		for _, n := range w.nodes {
			leads.Lines = append(leads.Lines, n.Name)
		}
		all = append(all, leads)
	}
	return all
}

// startScraping updates the page with the nodes' metrics and the hosts' meters each second, from its first call until the page ends.
func (w *page) startScraping() {
	if len(w.nodes)+len(w.agents) == 0 || w.stopScraping != nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	w.stopScraping = stop
	w.scraping.Go(func() {
		for next := time.Now(); pace.Sleep(ctx, time.Until(next)); next = next.Add(time.Second) {
			w.scrapeNodes(ctx)
			usage := w.agents.Read(ctx, scrapeTimeout)
			w.mu.Lock()
			w.hosts.add(usage)
			w.mu.Unlock()
		}
	})
}

// scrapeNodes reads the metrics of all nodes once, in parallel, and passes them to recordNodeMetrics unless running has ended.
func (w *page) scrapeNodes(running context.Context) {
	var nodes []serverusage.Node
	for _, n := range w.nodes {
		nodes = append(nodes, n.Node)
	}
	answers := serverusage.ReadAll(running, nodes, scrapeTimeout)
	if running.Err() == nil { // otherwise the cancellation has aborted the requests
		w.recordNodeMetrics(time.Now(), answers)
	}
}

// recordNodeMetrics marks the elections and background work since the previous scrape, and adds up the resource usage.
func (w *page) recordNodeMetrics(at time.Time, answers []map[string]float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	total := usage{at: at}
	if n := len(w.used); n > 0 {
		total.cpu, total.written = w.used[n-1].cpu, w.used[n-1].written
	}
	var elections []string
	for i, n := range w.nodes {
		n.current = answers[i]
		if n.current == nil {
			continue
		}
		if won := n.increase(serverusage.ElectionsMetric); won > 0 {
			elections = append(elections, fmt.Sprintf("%s won %.0f", n.Name, won))
		}
		total.cpu += n.increase(serverusage.UserMetric) + n.increase(serverusage.SystemMetric)
		total.written += n.increase(serverusage.WrittenMetric)
		w.markWork(n, "flushes", n.increase(serverusage.FlushesMetric) > 0)
		w.markWork(n, "compacts", n.increase(serverusage.CompactionsMetric) > 0)
		w.markWork(n, "collects garbage", n.increase(serverusage.GcMetric) >= heavyGCSeconds)
		n.previous = n.current
	}
	w.used = append(w.used, total)
	for at.Sub(w.used[0].at) > loadresult.WindowLength+loadresult.WindowLength/20 {
		w.used = w.used[1:]
	}
	if len(elections) > 0 {
		w.live.Note(livepage.Event, "elections: "+strings.Join(elections, ", "))
	}
}

// increase returns the increase of a counter between the last two answers of the node, 0 after the first. The counters
// of a restarted node begin at 0.
func (n *watchedNode) increase(metric string) float64 {
	before, known := n.previous[metric]
	now := n.current[metric]
	switch {
	case !known:
		return 0
	case now < before:
		return now
	}
	return now - before
}

// reportsWrites reports whether the node has the metric of written bytes, which only Linux provides.
func (n *watchedNode) reportsWrites() bool {
	_, ok := n.previous[serverusage.WrittenMetric]
	return ok
}

// heavyGCSeconds is the processor time in a second from which Go's garbage collector gets a mark. Under load it runs in every second.
const heavyGCSeconds = 0.1

// markWork begins or ends the page's mark for a kind of background work of a node, such as "compacts".
func (w *page) markWork(n *watchedNode, what string, isBusy bool) {
	end := n.openMarks[what]
	switch {
	case isBusy && end == nil:
		if n.openMarks == nil {
			n.openMarks = map[string]func(){}
		}
		n.openMarks[what] = w.live.Begin(livepage.Work, n.Name+" "+what)
	case !isBusy && end != nil:
		end()
		delete(n.openMarks, what)
	}
}

// nodeValues returns the current values of the lines of nodeCharts. rate is the recent throughput in transactions a
// second. The caller holds w.mu.
func (w *page) nodeValues(rate float64) (values artifact.Floats) {
	if len(w.nodes) == 0 {
		return nil
	}
	cpu, written := math.NaN(), math.NaN()
	if n := len(w.used); n > 1 && rate > 0 {
		first, last := w.used[0], w.used[n-1]
		done := rate * last.at.Sub(first.at).Seconds()
		cpu, written = latencyseries.Round((last.cpu-first.cpu)*1e9/done), latencyseries.Round((last.written-first.written)/done)
	}
	if !slices.ContainsFunc(w.nodes, (*watchedNode).reportsWrites) {
		written = math.NaN()
	}
	if values = append(values, cpu); !w.load.SimulatesSyncs {
		values = append(values, written)
	}
	if w.drawsLeads() {
		for _, n := range w.nodes {
			leads := math.NaN()
			if n.current != nil {
				leads = n.current[serverusage.LeadsMetric]
			}
			values = append(values, leads)
		}
	}
	return values
}

// nodeTable returns the state of each node. The caller holds w.mu.
func (w *page) nodeTable() livepage.Table {
	t := livepage.Table{Title: "Nodes", Head: []string{"node", "", "leads", "copies", "memory"}, Right: []bool{false, false, true, true, true}}
	for _, n := range w.nodes {
		row := []livepage.Cell{{Text: n.Name}, {Text: "does not answer", State: "missed"}, {}, {}, {}}
		if n.current != nil {
			row = []livepage.Cell{{Text: n.Name}, {Text: "serves", State: "kept"}, {Text: fmt.Sprint(n.current[serverusage.LeadsMetric])}, {Text: fmt.Sprint(n.current[serverusage.CopiesMetric])}, {Text: textfmt.SI(n.current[serverusage.MemoryMetric]) + "B"}}
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}
