package catalogcache

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/consensus/account"
	"github.com/phantomdb/phantomdb/query/catalog"
	"github.com/phantomdb/phantomdb/query/internal/schema/schemaindex"
	"github.com/phantomdb/phantomdb/query/internal/state/lockwait"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/lock"
)

// CONCURRENTLY must not make new writers queue, so it takes no lock that conflicts with theirs. Instead it polls the nodes for their open
// transactions. The wait only avoids errors: the version keys abort a writer that it has missed.

const (
	// writersSubject begins the subject of a poll. The IDs of the database and of the tables follow.
	writersSubject = "writers "
	// usersSubject is writersSubject for a poll that counts readers as open writers.
	usersSubject = "users "
	// writersPatience is how long a poll waits for a node's answer.
	writersPatience = time.Second
	// The pause between polls doubles up to maxPollPause.
	firstPollPause, maxPollPause = time.Millisecond, 100 * time.Millisecond
)

// The answers to a poll. The highest of all nodes counts.
const (
	noWriter    hlc.Timestamp = iota
	oldSnapshot               // a transaction would use the old definitions if it wrote to the tables
	openWriter                // a transaction has written, and uses one of the tables
)

// AnswerPoll answers an announcement that asks for the transactions which began up to at. ok is false if the subject is another one.
// databases returns the open databases with an ID.
func (c *Cluster) AnswerPoll(subject string, at hlc.Timestamp, databases func(id uint32) []*Database, awaitsAdvisoryLock func(session uint64) bool) (answer hlc.Timestamp, ok bool) {
	text, readers := strings.CutPrefix(subject, usersSubject)
	text, ok = strings.CutPrefix(text, writersSubject)
	ok = ok || readers
	var ids []uint32
	for field := range strings.FieldsSeq(text) {
		if id, err := strconv.ParseUint(field, 16, 32); ok && err == nil {
			ids = append(ids, uint32(id))
		}
	}
	if len(ids) == 0 {
		return noWriter, ok
	}
	var keys []string
	for _, d := range databases(ids[0]) {
		for _, id := range ids[1:] {
			for t := range d.LastSchemaOrEmpty().TablesWith(schemaindex.ID.Number(id)) {
				keys = append(keys, t.LockKey())
				d.Locks.Gates.NoteChange(t.LockKey(), at) // a statement that locks the table after this poll must not use the old definition
			}
		}
	}
	for _, t := range c.runner.Client.OpenTransactions() {
		switch {
		case len(keys) == 0 || t.Session == 0:
		case readers && lockwait.Users{Key: keys[0], Since: at, Readers: true}.Include(&t, awaitsAdvisoryLock):
			return openWriter, true
		case !t.ReadOnly && t.Began <= at && isOpenWriter(&t, keys):
			return openWriter, true
		case t.KeepsSnapshot && lockwait.Users{Key: keys[0], Since: at, Snapshots: true}.Include(&t, awaitsAdvisoryLock):
			answer = oldSnapshot
		}
	}
	return answer, true
}

// isOpenWriter reports whether a transaction has written, and uses one of the tables with some lock keys.
func isOpenWriter(t *txn.OpenTransaction, keys []string) bool {
	writes := slices.ContainsFunc(t.Objects, func(l txn.ObjectLock) bool { return l.Mode == lock.Add })
	// At READ COMMITTED a writer depends only on the tables that it writes.
	depends := func(l txn.ObjectLock) bool {
		return slices.Contains(keys, l.Key) && (l.Mode == lock.Add || t.KeepsSnapshot)
	}
	return writes && slices.ContainsFunc(t.Objects, depends)
}

// AwaitWriters waits until the transactions have ended that are open now and write to a table, or could still do so with their snapshot.
func (d *Database) AwaitWriters(ctx context.Context, t *catalog.Table) error {
	return d.awaitUsers(ctx, t, writersSubject, true)
}

// AwaitUsers waits until the transactions have ended that are open now and write to a table, or hold it for a query.
func (d *Database) AwaitUsers(ctx context.Context, t *catalog.Table) error {
	return d.awaitUsers(ctx, t, usersSubject, false)
}

func (d *Database) awaitUsers(ctx context.Context, t *catalog.Table, subject string, oldSnapshots bool) error {
	at, err := d.runner.Now(ctx)
	if err != nil {
		return err
	}
	awaited := lockwait.Users{Key: t.LockKey(), Since: at, Readers: subject == usersSubject, Snapshots: oldSnapshots}
	return lockwait.WatchUsers(ctx, awaited, func(ctx context.Context) error {
		return d.pollWriters(ctx, subject, at, t.ID, func(answer hlc.Timestamp) bool {
			return answer == openWriter || (answer == oldSnapshot && oldSnapshots)
		})
	})
}

// pollWriters polls all nodes for the transactions that have begun up to a timestamp, while waits is true for the answer.
func (d *Database) pollWriters(ctx context.Context, subject string, at hlc.Timestamp, table uint32, waits func(answer hlc.Timestamp) bool) error {
	defer account.Begin(ctx).End(account.Locks)
	subject += fmt.Sprintf("%x %x", d.Root().ID(), table)
	for pause := firstPollPause; ; pause = min(2*pause, maxPollPause) {
		short, cancel := context.WithTimeout(ctx, writersPatience)
		answer, _ := d.runner.Client.AnnounceSubject(short, subject, at) // the writers of a node that does not answer are aborted
		cancel()
		if !waits(answer) {
			return ctx.Err()
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
