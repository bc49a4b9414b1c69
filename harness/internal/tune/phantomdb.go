package tune

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/phantomdb/phantomdb/harness/internal/agent"
	"github.com/phantomdb/phantomdb/harness/internal/base/sqladdress"
	"github.com/phantomdb/phantomdb/harness/internal/node/admin"
	"github.com/phantomdb/phantomdb/harness/internal/testbed"
	"github.com/phantomdb/phantomdb/query/backup"
)

// A phantomCopy is a copy on a scratch PhantomDB node, or on the user's disposable cluster. Backups make and restore it.
type phantomCopy struct {
	tunedServer
	address string               // of admin
	scratch *testbed.ScratchNode // nil on a disposable cluster
	backups *agent.Host          // its directory has them, and goes even if this process is killed
}

const memoryFlag = "memory"

func (p *phantomCopy) open(ctx context.Context, s *source, o *options, r *report) (err error) {
	if p.backups, err = agent.Start(ctx, agent.Spec{Name: agent.Local}); err != nil {
		return err
	}
	p.inheritSessionSettings(s)
	p.all, p.address = knobsOf(phantomSettings, s.settings, o.trials.Clients(), func(setting) bool { return true }), s.address
	if !o.isDisposable {
		if err := p.startScratch(ctx, o.memoryBytes); err != nil {
			return err
		}
		r.note("The copy ran on one node. --disposable measures on a cluster, with its replication.")
	} else if p.owner, err = claim(ctx, s.config); err != nil {
		return err
	}
	if p.admin, err = sqladdress.ParseNode(p.address, "phantom tune"); err != nil {
		return err
	}
	if !s.hasRelations { // the database may exist only from its first table on
		return execute(ctx, p.admin, dropDatabase(workDatabase), "create database "+workDatabase)
	}
	dir := filepath.Join(p.backups.Dir, "source")
	if err := backUp(ctx, s.address, s.database, dir); err != nil {
		return err
	}
	return errors.Join(p.restoreFrom(ctx, dir, s.database), os.RemoveAll(dir))
}

// startScratch starts the node. If the user has named the memory of the real ones, that is a knob.
func (p *phantomCopy) startScratch(ctx context.Context, memoryBytes int) (err error) {
	var flags []string
	if mib := memoryBytes >> 20; mib > 0 {
		k := knob{Name: memoryFlag, Scope: serveFlag, IsExplicit: true, Values: []string{fmt.Sprint(mib, "MiB"), fmt.Sprint(2*mib, "MiB"), fmt.Sprint(4*mib, "MiB")}}
		p.all, flags = append(p.all, k), []string{"--" + memoryFlag, k.Values[0]}
	}
	if p.scratch, err = testbed.StartScratchNode(ctx, flags...); err == nil {
		p.address, err = p.scratch.Address()
	}
	return err
}

func backUp(ctx context.Context, address, database, dir string) error {
	n, err := admin.OpenBackupNode(address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	_, err = backup.Create(ctx, n, dir, backup.CreateOptions{Database: database})
	return err
}

// restoreFrom replaces the copy by a database of a backup.
func (p *phantomCopy) restoreFrom(ctx context.Context, dir, database string) (err error) {
	if err := execute(ctx, p.admin, dropDatabase(workDatabase)); err != nil {
		return err
	}
	folder, err := backup.Open(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, folder.Close()) }()
	n, err := admin.OpenBackupNode(p.address)
	if err != nil {
		return err
	}
	defer n.Close(ctx)
	o := backup.RestoreOptions{Database: database, As: workDatabase}
	if _, err = backup.Restore(ctx, n, folder, o); err != nil && p.scratch == nil {
		_ = backup.Cancel(context.WithoutCancel(ctx), n, folder, o) // the cluster would keep the rows for a second attempt
	}
	return err
}

func (p *phantomCopy) save(ctx context.Context) error {
	if err := execute(ctx, p.config(), "analyze"); err != nil {
		return err
	}
	return backUp(ctx, p.address, workDatabase, filepath.Join(p.backups.Dir, "base"))
}

func (p *phantomCopy) restore(ctx context.Context) error {
	return p.restoreFrom(ctx, filepath.Join(p.backups.Dir, "base"), workDatabase)
}

func (p *phantomCopy) set(_ context.Context, values map[string]string) error {
	changed := p.update(values)
	if len(changed) == 0 {
		return nil
	}
	return p.scratch.Restart("--"+memoryFlag, cmp.Or(values[memoryFlag], changed[0].Values[0]))
}

func (p *phantomCopy) close(ctx context.Context) (err error) {
	if p.scratch != nil {
		p.scratch.Close()
	} else if p.owner != nil {
		err = errors.Join(execute(ctx, p.admin, dropDatabase(workDatabase)), p.owner.Close(ctx))
	}
	agent.Hosts{p.backups}.Close()
	return err
}
