package backup

import (
	"context"
	"time"

	"github.com/phantomdb/phantomdb/query/internal/statement/salvage"
	"github.com/phantomdb/phantomdb/txn/hlc"
)

// Survivors is a Node for [Create] and [Stream] that reads the data directories of a cluster that has lost its majority. By default the
// backup is of the latest time up to which the directories have all commits. It must be closed.
type Survivors struct{ s *salvage.Survivors }

// OpenSurvivors opens the data directories of stopped nodes of one cluster. It changes nothing in them, and needs room for their Raft logs
// in the temporary directory.
func OpenSurvivors(ctx context.Context, dirs ...string) (*Survivors, error) {
	return OpenSurvivorsFor(ctx, "", dirs...)
}

// OpenSurvivorsFor is OpenSurvivors for a backup to the directory target. If the temporary directory is missing or read-only, it keeps
// the Raft logs in target until Close.
func OpenSurvivorsFor(ctx context.Context, target string, dirs ...string) (*Survivors, error) {
	if target != "" { // make it a directory of backups first, or Create would refuse it because of the logs
		_, unlock, err := openForWriting(target)
		if err != nil {
			return nil, err
		}
		if err := unlock(); err != nil {
			return nil, err
		}
	}
	s, err := salvage.Open(ctx, target, dirs)
	if err != nil {
		return nil, err
	}
	return &Survivors{s}, nil
}

// Backup implements Node.
func (s *Survivors) Backup(ctx context.Context, command string, message []byte) ([]byte, error) {
	return s.s.Do(ctx, command, message)
}

// A Gap is a table of which a backup may lack commits.
type Gap struct {
	Table string // such as shop.public.orders
	// CompleteUpTo is zero if no directory has some of its rows or index entries.
	CompleteUpTo time.Time
	_            struct{}
}

// Gaps returns the tables that are not complete in a backup of the directories. Without any, it is a consistent snapshot.
func (s *Survivors) Gaps(m *Manifest) (list []Gap, err error) {
	gaps, err := s.s.Gaps(hlc.Timestamp(m.At))
	for _, g := range gaps {
		list = append(list, Gap{Table: g.Table, CompleteUpTo: g.CompleteUpTo})
	}
	return list, err
}

// Newest returns the time of the last commit in the directories, or that of the default backup if it has all commits.
func (s *Survivors) Newest() time.Time { return s.s.Newest() }

// Close releases the directories.
func (s *Survivors) Close() error { return s.s.Close() }
