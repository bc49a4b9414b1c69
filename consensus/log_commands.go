package consensus

import (
	"fmt"

	pb "go.etcd.io/raft/v3/raftpb"
)

// LoggedCommands calls visit for the machine's commands that the log of this node's replica of g still has, in order, whether they are
// committed or not. It is for offline tools: it blocks the replica's worker until it returns. visit must not keep or change a command.
func (h *Host) LoggedCommands(g GroupID, visit func(command []byte)) error {
	r, err := h.replica(g)
	if err != nil {
		return err
	}
	err = rejected(g, ErrClosed)
	h.runOn(r.worker, func() { err = r.visitLog(visit) })
	return err
}

// visitLog must run on the replica's worker, so that the log is not truncated meanwhile.
func (r *replica) visitLog(visit func(command []byte)) error {
	const readBytes = 4 << 20
	next, _ := r.log.FirstIndex()
	last, _ := r.log.LastIndex()
	var commands []decodedCommand
	for next <= last {
		entries, err := r.log.Entries(next, last+1, readBytes)
		if err != nil {
			return fmt.Errorf("consensus: group %d: read the log at index %d: %w", r.group, next, err)
		}
		next += uint64(len(entries))
		for _, e := range entries {
			if e.GetType() != pb.EntryNormal || len(e.GetData()) == 0 {
				continue
			}
			if commands, err = decodeBatch(commands[:0], e.GetData(), r.host.opts.Format); err != nil {
				return fmt.Errorf("consensus: group %d: entry %d: %w", r.group, e.GetIndex(), err)
			}
			for _, c := range commands {
				if c.kind != commandOpenSession && c.kind != commandExpireSessions {
					visit(c.data)
				}
			}
		}
	}
	return nil
}
