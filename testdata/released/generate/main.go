// Generate is built by .ci/compat/olddata with the code of a release. It writes data that later versions must be able to read,
// and prints what the release answers about such data:
//
//	generate create|answer SCRIPTS DATA NETWORK NODES
//
// SCRIPTS is the release's directory in testdata/released. Node i keeps its files in DATA/nodei, and listens on
// NETWORK.NODES.i:7400. Create runs tables.sql, and writes a backup to DATA.backup if the release has backups. Answer
// runs queries.sql and writes.sql.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"github.com/phantomdb/phantomdb"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/testdata/released/script"
	"github.com/phantomdb/phantomdb/txn"
	"github.com/phantomdb/phantomdb/txn/saga"
)

// takeBackup is set by backup.go, which is left out for a release without backups.
var takeBackup func(ctx context.Context, n *phantomdb.Node, dir string) error

func main() {
	if err := run(context.Background(), os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, command, scripts, dir, network, count string) error {
	total, err := strconv.Atoi(count)
	if err != nil {
		return err
	}
	nodes, errs := make([]*phantomdb.Node, total), make([]error, total)
	address := func(i int) string { return fmt.Sprintf("%s.%d.%d:7400", network, total, i+1) }
	var starting sync.WaitGroup
	for i := range nodes {
		o := phantomdb.Options{
			Dir: filepath.Join(dir, fmt.Sprint("node", i+1)), Listen: address(i),
			MemoryBytes: 256 << 20, ClockBound: 30 * time.Millisecond,
		}
		if meta.Format < 4 { // later formats have ordered tables, unless this is set
			o.Buckets = 2
		}
		if i > 0 {
			o.Join = []string{address(0)}
		}
		starting.Go(func() { nodes[i], errs[i] = phantomdb.Start(ctx, o) })
		if command == "create" { // new nodes get their IDs in order; existing ones need each other for a majority
			starting.Wait()
		}
	}
	starting.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if command == "create" {
		err = create(ctx, nodes[0], scripts, dir+".backup")
	} else {
		err = answer(ctx, nodes[0], scripts)
	}
	for _, n := range nodes {
		err = errors.Join(err, n.Close())
	}
	return err
}

func create(ctx context.Context, n *phantomdb.Node, scripts, backupDir string) error {
	if _, err := script.Run(ctx, n.Engine(), filepath.Join(scripts, "tables.sql")); err != nil {
		return err
	}
	client, err := txn.NewClient(n.Cluster(), n.Participant(), txn.ClientOptions{})
	if err != nil {
		return err
	}
	if err := splitAtMarks(ctx, n, client); err != nil {
		return err
	}
	if err := beginSaga(ctx, client); err != nil || takeBackup == nil {
		return err
	}
	return takeBackup(ctx, n, backupDir)
}

func answer(ctx context.Context, n *phantomdb.Node, scripts string) error {
	for _, name := range []string{"queries.sql", "writes.sql"} {
		text, err := script.Run(ctx, n.Engine(), filepath.Join(scripts, name))
		if err != nil {
			return err
		}
		fmt.Print(text)
	}
	return nil
}

// splitAtMarks begins a shard at each row that contains "split here". The tables are too small to split by their size.
func splitAtMarks(ctx context.Context, n *phantomdb.Node, client *txn.Client) error {
	var rows []txn.Row
	err := client.Run(ctx, txn.TxOptions{ReadOnly: true}, func(tx *txn.Tx) (err error) {
		rows, err = tx.Scan(ctx, "\x02", "", 0) // after the catalog
		return err
	})
	for _, r := range rows {
		if err == nil && bytes.Contains(r.Value, []byte("split here")) {
			fmt.Printf("splitting at %q\n", r.Key)
			_, err = n.Cluster().Split(ctx, r.Key)
		}
	}
	return err
}

// beginSaga leaves a saga behind whose first step was done, and whose second one was not.
func beginSaga(ctx context.Context, client *txn.Client) error {
	tried := make(chan struct{}, 1000)
	step := func(fails bool) saga.Action {
		return saga.Data(func(_ context.Context, c *saga.Context) ([]byte, error) {
			if fails {
				tried <- struct{}{}
				return nil, errors.New("not by this version")
			}
			return []byte("done by the release"), c.Tx.Put("\x01zsaga/"+c.Step, c.Input)
		})
	}
	order := &saga.Definition{Name: "order", Version: 1, Steps: []saga.Step{
		{Name: "take", Do: step(false), Undo: step(false)},
		{Name: "send", After: []string{"take"}, NoUndo: true, Do: step(true)},
	}}
	o, err := saga.Open(ctx, client, saga.Options{Name: "old", Homes: []string{"\x01zsaga/"}, Definitions: []*saga.Definition{order}})
	if err != nil {
		return err
	}
	if _, err := o.Start(ctx, saga.ID{Home: "\x01zsaga/", Name: "half"}, "order", 1, []byte("a book")); err != nil {
		return err
	}
	<-tried
	return o.Close(ctx)
}
