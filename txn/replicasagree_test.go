package txn_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/cluster"
	"github.com/phantomdb/phantomdb/cluster/meta"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
	"github.com/phantomdb/phantomdb/txn/mvcc"
)

// agree waits until all replicas of each shard have the same versions and size. It ignores versions below
// the GC threshold, which each replica removes at its own pace. Replicas that have diverged never
// agree.
func (w *world) agree() {
	w.t.Helper()
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
		why := w.replicaDifference()
		if why == "" {
			return
		}
		if time.Now().After(end) {
			w.dump()
			w.t.Fatal(why)
		}
	}
}

// replicaDifference describes a difference between replicas, and is empty if there is none.
func (w *world) replicaDifference() string {
	s, _ := w.Node(1).View()
	for _, sh := range s.Shards() {
		if sh.ID == meta.MetaShard {
			continue
		}
		var stores []*mvcc.Store
		var from hlc.Timestamp
		for _, m := range sh.Members {
			i := slices.IndexFunc(w.Nodes(), func(n *cluster.Node) bool { return n.ID() == m.Node })
			if i < 0 {
				return fmt.Sprintf("node %d, which has shard %d, is not up", m.Node, sh.ID)
			}
			r, err := w.Nodes()[i].Replica(sh.ID)
			if err != nil {
				return err.Error()
			}
			store := r.Store().(*mvcc.Store)
			stores, from = append(stores, store), max(from, store.State().Threshold)
		}
		var first []storedVersion
		for i, store := range stores {
			list, err := rowsOf(store, from)
			switch {
			case err != nil:
				return err.Error()
			case i == 0:
				first = list
			case store.IsSizeReplicated() && store.SizeBytes() != stores[0].SizeBytes():
				return fmt.Sprintf("shard %d has a size of %d bytes at node %d, and of %d at node %d",
					sh.ID, stores[0].SizeBytes(), sh.Members[0].Node, store.SizeBytes(), sh.Members[i].Node)
			case !reflect.DeepEqual(first, list):
				return fmt.Sprintf("shard %d has %d versions above %v at node %d, and others, %d, at node %d",
					sh.ID, len(first), from, sh.Members[0].Node, len(list), sh.Members[i].Node)
			}
		}
	}
	return ""
}

// A storedVersion is a version with its key.
type storedVersion struct {
	key string
	mvcc.Version
}

// rowsOf returns the versions of a store above a timestamp.
func rowsOf(s *mvcc.Store, from hlc.Timestamp) (list []storedVersion, err error) {
	r, err := s.Reader()
	if err != nil {
		return nil, err
	}
	defer func() { _ = r.Close() }()
	err = r.Versions("", "", from, hlc.Max, func(key string, v *mvcc.Version) bool {
		row := storedVersion{strings.Clone(key), *v}
		row.Value, row.Others = append([]byte{}, v.Value...), append([]id.Key{}, v.Others...) // copies, and never nil
		list = append(list, row)
		return true
	})
	return list, err
}
