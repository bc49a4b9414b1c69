package monitor

import (
	"cmp"
	"context"
	"slices"

	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/query/value"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A watch is a session in lockwait.Watch.
type watch struct {
	Node, Session uint64
	Awaited       lockwait.Users // zero if it waits for a lock
}

// blockers returns the wait graph: for each session those that it waits for, at a row, a table or an advisory lock.
func (survey *Survey) blockers() map[uint64][]uint64 {
	if survey.graph != nil {
		return survey.graph
	}
	graph, sessionOf := map[uint64][]uint64{}, make(map[id.Key]uint64, len(survey.transactions))
	for _, t := range survey.transactions {
		sessionOf[t.ID] = t.Session
	}
	awaitsAdvisoryLock := map[uint64]bool{}
	for _, l := range survey.advisory {
		for _, c := range l.Waiters {
			awaitsAdvisoryLock[c.Session] = true
			for _, blocker := range l.Blockers(c) {
				graph[c.Session] = append(graph[c.Session], blocker.Session)
			}
		}
	}
	for _, t := range survey.transactions {
		for _, blocker := range t.Blockers {
			if session := sessionOf[blocker]; session != 0 {
				graph[t.Session] = append(graph[t.Session], session)
			}
		}
		for _, w := range survey.watches {
			if w.Awaited.Include(&t.OpenTransaction, func(session uint64) bool { return awaitsAdvisoryLock[session] }) {
				graph[w.Session] = append(graph[w.Session], t.Session)
			}
		}
	}
	survey.graph = graph
	return graph
}

// BlockingBackends computes pg_blocking_pids. A session without a known process ID is 0.
func (survey *Survey) BlockingBackends(pid uint32) (list []value.Value) {
	a := survey.byBackend(pid)
	if a == nil || len(survey.blockers()[a.Session]) == 0 {
		return nil
	}
	backends, pids := survey.backends(), []uint32(nil)
	for _, session := range survey.blockers()[a.Session] {
		pids = append(pids, backends[session])
	}
	slices.Sort(pids)
	for _, pid := range slices.Compact(pids) {
		list = append(list, value.NewInt(value.Int4, int64(int32(pid))))
	}
	return list
}

// awaitedKind returns the wait_event of a session that waits for a transaction, and otherwise the empty string.
func (survey *Survey) awaitedKind(session uint64) string {
	switch {
	case len(survey.blockers()[session]) == 0:
		return ""
	case survey.watches[session].Awaited.Key != "":
		return "virtualxid"
	case slices.ContainsFunc(survey.transactions, func(t transactionState) bool { return t.Session == session && t.Awaited.Key != "" }):
		return "relation"
	}
	return "transactionid"
}

// reachable returns the sessions for which a session waits, directly or through others.
func reachable(graph map[uint64][]uint64, from uint64) map[uint64]bool {
	seen := map[uint64]bool{}
	for todo := slices.Clone(graph[from]); len(todo) > 0; {
		next := todo[len(todo)-1]
		if todo = todo[:len(todo)-1]; !seen[next] {
			seen[next], todo = true, append(todo, graph[next]...)
		}
	}
	return seen
}

// isVictim reports whether a session is on a cycle of the wait graph, and is the greatest one there that can be made to fail.
func (survey *Survey) isVictim(own watch) bool {
	graph := survey.blockers()
	others := reachable(graph, own.Session)
	goesFirst := func(node, session uint64) bool {
		return others[session] && cmp.Or(cmp.Compare(node, own.Node), cmp.Compare(session, own.Session)) > 0 && reachable(graph, session)[own.Session]
	}
	for _, w := range survey.watches {
		if goesFirst(w.Node, w.Session) {
			return false
		}
	}
	for _, l := range survey.advisory {
		for _, c := range l.Waiters {
			if goesFirst(c.Node, c.Session) {
				return false
			}
		}
	}
	return others[own.Session]
}

// A detector is the lockwait.Detector of a session.
type detector struct {
	sessions *Sessions
	session  uint64
	database string // of its advisory locks
}

// Detector returns the deadlock detector of a session, by its Client.LockOwner.
func (sessions *Sessions) Detector(session uint64, database string) lockwait.Detector {
	return &detector{sessions, session, database}
}

func (d *detector) watch() watch {
	return watch{Node: uint64(d.sessions.runner.Node.ID()), Session: d.session}
}

func (d *detector) BeginWatch(awaited lockwait.Users) {
	w := d.watch()
	w.Awaited = awaited
	d.sessions.mu.Lock()
	defer d.sessions.mu.Unlock()
	d.sessions.watches[d.session] = w
}

func (d *detector) EndWatch() {
	d.sessions.mu.Lock()
	defer d.sessions.mu.Unlock()
	delete(d.sessions.watches, d.session)
}

// IsVictim wants to see the cycle twice, since waits that never were at the same time can form one in a survey.
func (d *detector) IsVictim(ctx context.Context) bool {
	for range 2 {
		survey, _ := d.sessions.Survey(ctx) // a cycle among the other nodes is one all the same
		if survey.AddAdvisoryLocks(ctx, d.database) != nil || !survey.isVictim(d.watch()) {
			return false
		}
	}
	return true
}

// Blocked implements admission.WaitGraph. It asks only the shards at which these sessions have requests.
func (sessions *Sessions) Blocked(ctx context.Context, list []uint64) map[uint64]bool {
	blocked := map[uint64]bool{}
	sessions.mu.Lock()
	for _, session := range list {
		_, blocked[session] = sessions.watches[session]
	}
	sessions.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, blockersPatience)
	defer cancel()
	for _, t := range sessions.runner.Client.OpenTransactions() {
		if isBlocked, isListed := blocked[t.Session]; isListed && !isBlocked && t.Requests {
			blockers, _ := sessions.runner.Client.Blockers(ctx, t.ID) // the caller asks again
			blocked[t.Session] = len(blockers) > 0
		}
	}
	return blocked
}

// Awaited implements admission.WaitGraph. It omits what it cannot read, since the caller asks again.
func (sessions *Sessions) Awaited(ctx context.Context, databases []string) map[uint64]bool {
	survey, _ := sessions.Survey(ctx)
	awaited := map[uint64]bool{}
	for _, database := range databases {
		_ = survey.AddAdvisoryLocks(ctx, database)
		for _, blockers := range survey.blockers() {
			for _, session := range blockers {
				awaited[session] = true
			}
		}
	}
	return awaited
}
