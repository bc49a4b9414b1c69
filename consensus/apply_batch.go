package consensus

import (
	"encoding/binary"
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// An applyBatch collects the commands of a task's entries. It is reused for the next task.
type applyBatch struct {
	sessions           *sessionTable
	task               *applyTask
	decoded            []decodedCommand
	commands           [][]byte
	results            []Result // of commands; given to the clients if any wait
	rows               []Row
	resultRanges       []resultRange   // own batches with plain commands only
	pendingResults     []pendingResult // other commands that a client or a session waits for
	hasSessionCommands bool            // a session will store a result
}

// A resultRange maps count consecutive results of the machine to an own batch.
type resultRange struct {
	batch        *batch
	first, count int
}

// A pendingResult is a command whose result goes to a client or session. If retryOf > 0 it is a
// retry of the command at pendingResults[retryOf-1].
type pendingResult struct {
	batch                       *batch
	pos                         int
	commandIndex                int // index into commands, -1 if not applied
	session, sequence           uint64
	index                       uint64
	retryOf                     int
	result                      []byte
	resultBytes, maxResultBytes uint64 // size of the result, and the limit of its session
}

// maxScratch bounds the slices that are kept for reuse after a burst.
const maxScratch = 8192

// reset prepares a for a task and clears the references of the last one.
func (a *applyBatch) reset(t *applyTask) {
	if cap(a.commands) > maxScratch {
		*a = applyBatch{}
	}
	clear(a.decoded)
	clear(a.commands)
	clear(a.results)
	clear(a.rows)
	clear(a.resultRanges)
	clear(a.pendingResults)
	*a = applyBatch{
		task: t, sessions: t.r.sessions, decoded: a.decoded[:0], commands: a.commands[:0],
		results: a.results[:0], rows: a.rows[:0], resultRanges: a.resultRanges[:0], pendingResults: a.pendingResults[:0],
	}
}

// addEntry decodes an entry and adds its commands to the batch. It executes at once those that open or expire
// sessions. own is the proposal that waits for the results on this node, or nil.
func (a *applyBatch) addEntry(e *pb.Entry, own *batch) error {
	var err error
	a.decoded, err = decodeBatch(a.decoded[:0], e.GetData(), a.task.r.host.opts.Format)
	if err != nil {
		return err
	}
	plain := true
	for pos := range a.decoded {
		plain = plain && a.decoded[pos].kind == commandPlain
	}
	if plain {
		if own != nil {
			a.resultRanges = append(a.resultRanges, resultRange{batch: own, first: len(a.commands), count: len(a.decoded)})
		}
		for pos := range a.decoded {
			a.commands = append(a.commands, a.decoded[pos].data)
		}
		return nil
	}
	if own != nil {
		own.results = make([]Result, len(a.decoded))
	}
	for pos := range a.decoded {
		c := &a.decoded[pos]
		switch c.kind {
		case commandPlain, commandAlone:
			if own != nil {
				a.pendingResults = append(a.pendingResults, pendingResult{batch: own, pos: pos, commandIndex: len(a.commands)})
			}
			a.commands = append(a.commands, c.data)
		case commandInSession:
			a.addSessionCommand(c, e.GetIndex(), own, pos)
		default:
			a.addHostCommand(c, e.GetIndex(), own, pos)
		}
	}
	return nil
}

// addSessionCommand adds the command of a session to the batch, unless it is a retry, which gets
// the result of the first attempt, or the session table or the machine refuses it.
func (a *applyBatch) addSessionCommand(c *decodedCommand, index uint64, own *batch, pos int) {
	fresh, kept, maxResult, err := a.sessions.lookup(c.session, c.sequence)
	p := pendingResult{batch: own, pos: pos, commandIndex: -1, session: c.session, sequence: c.sequence, index: index, maxResultBytes: maxResult}
	result, refused := a.refusedByMachine(c.data, fresh)
	switch {
	case err != nil:
		own.refuseCommand(pos, fmt.Errorf("consensus: group %d: session %d: %w", a.task.r.group, c.session, err))
		return
	case refused:
		p.result, p.session = result, 0
	case fresh:
		a.hasSessionCommands = true
		a.sessions.reserve(c.session, c.sequence, index)
		p.commandIndex = len(a.commands)
		a.commands = append(a.commands, c.data)
	default:
		p.result, p.resultBytes = kept.result, kept.size
		for i := range a.pendingResults { // the first attempt may be in the same task
			if q := &a.pendingResults[i]; q.commandIndex >= 0 && q.session == c.session && q.sequence == c.sequence {
				p.retryOf = i + 1
			}
		}
	}
	a.pendingResults = append(a.pendingResults, p)
}

// refusedByMachine reports whether the machine is a Refuser that refuses the command, and returns
// the result for the client. It does not ask about a retry (fresh is false).
func (a *applyBatch) refusedByMachine(command []byte, fresh bool) (result []byte, ok bool) {
	if r, is := a.task.r.sm.(Refuser); is && fresh {
		return r.Refuses(command)
	}
	return nil, false
}

// addHostCommand executes a command that opens or expires sessions, and adds the changed session
// rows to the batch.
func (a *applyBatch) addHostCommand(c *decodedCommand, index uint64, own *batch, pos int) {
	g := a.task.r.group
	switch c.kind {
	case commandOpenSession:
		id := index*maxEntryCommands + uint64(pos)
		limit, maxResult, err := decodeSessionLimits(c.data)
		var row Row
		if err == nil {
			row, err = a.sessions.open(id, index, limit, maxResult)
		}
		if err != nil {
			own.refuseCommand(pos, rejected(g, err))
			return
		}
		a.rows = append(a.rows, row)
		if own != nil {
			own.results[pos] = Result{Data: binary.LittleEndian.AppendUint64(nil, id)}
		}
	case commandExpireSessions:
		e, err := decodeExpiry(c.data)
		if err != nil {
			own.refuseCommand(pos, rejected(g, err))
			return
		}
		rows, next := a.sessions.expire(e.before, e.from, e.limit)
		a.rows = append(a.rows, rows...)
		if own != nil {
			own.results[pos] = Result{Data: binary.LittleEndian.AppendUint64(nil, next)}
		}
	}
}

// apply applies the batch to the machine and delivers the results. The results that sessions store
// are rows of the same batch.
func (a *applyBatch) apply(sm StateMachine, b *Batch) error {
	n := len(a.commands)
	if len(a.resultRanges) > 0 || cap(a.results) < n {
		a.results = make([]Result, n)
	} else {
		a.results = a.results[:n]
	}
	results := a.results
	if a.hasSessionCommands {
		b.ResultRows = a.sessionResultRows
	}
	if err := sm.Apply(b, results); err != nil {
		return err
	}
	for _, s := range a.resultRanges {
		s.batch.results = results[s.first : s.first+s.count : s.first+s.count]
	}
	if len(a.resultRanges) > 0 {
		a.results = nil // they belong to the clients now
	}
	for i := range a.pendingResults {
		p := &a.pendingResults[i]
		switch {
		case p.commandIndex >= 0:
			p.result = results[p.commandIndex].Data
			p.resultBytes = uint64(len(p.result))
		case p.retryOf > 0:
			p.result, p.resultBytes = a.pendingResults[p.retryOf-1].result, a.pendingResults[p.retryOf-1].resultBytes
		}
		a.deliver(p)
	}
	return nil
}

// deliver gives the client the result of p. If the result is too large to store, even the first
// attempt gets ErrResultTooLarge, because a retry could not get the same answer.
func (a *applyBatch) deliver(p *pendingResult) {
	switch {
	case p.batch == nil:
	case p.session != 0 && p.resultBytes > p.maxResultBytes:
		p.batch.refuseCommand(p.pos, fmt.Errorf("consensus: group %d: session %d: %w: %d bytes, expected at most %d",
			a.task.r.group, p.session, ErrResultTooLarge, p.resultBytes, p.maxResultBytes))
	default:
		p.batch.results[p.pos] = Result{Data: p.result}
	}
}

// sessionResultRows records the results of session commands in the session table, and returns the
// rows that persist them.
func (a *applyBatch) sessionResultRows(results []Result) []Row {
	var rows []Row
	for i := range a.pendingResults {
		p := &a.pendingResults[i]
		if p.session == 0 || p.commandIndex < 0 {
			continue
		}
		if row, ok := a.sessions.record(p.session, p.sequence, p.index, results[p.commandIndex].Data); ok {
			rows = append(rows, row)
		}
	}
	return rows
}

// refuseCommand sets the error of one command of the batch. b is nil if no client waits on this
// node.
func (b *batch) refuseCommand(pos int, err error) {
	if b == nil {
		return
	}
	if b.errs == nil {
		b.errs = make([]error, b.count)
	}
	b.errs[pos] = err
}
