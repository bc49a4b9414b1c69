package rowcache

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness"
	"github.com/phantomdb/phantomdb/txn/hlc"
	"github.com/phantomdb/phantomdb/txn/id"
)

// A model is a storage with its tree, and the reads that the tree must remember.
type model struct {
	*testing.T
	rng     *rand.Rand
	tree    *Tree
	stored  map[string]item
	reads   map[string]hlc.Timestamp
	now     uint64
	pending []func() // commits of loads
	hits    int
}

func (m *model) key() string {
	return []string{"t/", "t/long-common-prefix-of-more-than-32-bytes/", "u"}[m.rng.IntN(3)] + fmt.Sprintf("%03d", m.rng.IntN(300)) + strings.Repeat("\x00", m.rng.IntN(8)/7)
}

func (m *model) span() (start, end string) {
	start = m.key()
	keys := m.keysIn(start, "~")
	if n := m.rng.IntN(40); n < len(keys) && keys[n] > start {
		return start, keys[n]
	}
	return start, start + "~"
}

func (m *model) keysIn(start, end string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m.stored)), func(key string) bool { return key < start || key >= end })
}

func (m *model) write(key string) item {
	m.now++
	x := item{key, Present, m.now, make([]byte, m.rng.IntN(1+m.rng.IntN(120)))}
	if m.rng.IntN(4) == 0 {
		x.kind, x.value = Absent, nil
	}
	for i := range x.value {
		x.value[i] = byte(m.now)
	}
	m.stored[key] = x
	return x
}

// load reads an interval now, and commits it some steps later.
func (m *model) load(start, end string) {
	l := new(Load)
	m.tree.BeginLoad(l, start)
	for _, key := range m.keysIn(start, end) {
		l.Add(key, m.stored[key].kind, m.stored[key].version, m.stored[key].value)
	}
	if m.rng.IntN(4) == 0 {
		end = ""
	}
	m.pending = append(m.pending, func() { l.Commit(end) })
}

func (m *model) checkGet(key string) {
	m.now++
	kind, version, value := m.tree.Get(key, nil, hlc.Timestamp(m.now))
	if kind < Absent {
		return
	}
	want := m.stored[key]
	require.Equal(m, item{key, max(want.kind, Absent), want.version, append([]byte{}, want.value...)}, item{key, kind, version, append([]byte{}, value...)})
	m.reads[key] = hlc.Timestamp(m.now)
	m.hits++
}

func (m *model) checkScan() {
	m.now++
	s := &Scan{Rows: 1 + m.rng.IntN(30), MaxBytes: 1 << 20, Backward: m.rng.IntN(2) == 0, Read: Read{At: hlc.Timestamp(m.now)}}
	s.Start, s.End = m.span()
	if outcome, from := m.tree.Scan(s); outcome != Complete {
		if outcome == Missing {
			m.load(max(from, s.Start), s.End)
		}
		return
	}
	want := slices.DeleteFunc(m.keysIn(s.Start, s.End), func(key string) bool { return m.stored[key].kind != Present })
	if s.Backward {
		slices.Reverse(want)
	}
	if len(want) < s.Rows {
		m.reads[s.Start] = s.At
	}
	require.Equal(m, min(len(want), s.Rows), s.Len(), "%+v", s)
	for i := range s.Len() {
		key, value := s.Row(i)
		require.Equal(m, want[i], key)
		require.Equal(m, string(m.stored[key].value), string(value))
		m.reads[want[i]] = s.At
	}
	m.hits++
}

func (m *model) step() {
	switch n := m.rng.IntN(1000); {
	case n == 0:
		m.tree.Clear()
	case n < 5:
		first, last := m.span()
		m.write(first)
		m.write(last)
		w := m.tree.Write()
		w.Forget(first, last)
		w.Close()
	case n < 250:
		x := m.write(m.key())
		require.GreaterOrEqual(m, m.tree.LastRead(x.key, id.Key{}, false), m.reads[x.key], "%q", x.key)
		w := m.tree.Write()
		w.Update(x.key, x.kind, x.version, x.value)
		w.Close()
	case n < 500 && len(m.pending) > 0:
		i := m.rng.IntN(len(m.pending))
		m.pending[i]()
		m.pending = slices.Delete(m.pending, i, i+1)
	case n < 530:
		key := m.key()
		m.load(key, key+"\x00")
	case n < 800:
		m.checkGet(m.key())
	default:
		m.checkScan()
	}
}

// Whatever a tree answers is what its storage has, and no read is forgotten, through splits, evictions by another tree, and racing loads.
func TestTreeAgreesWithStorage(t *testing.T) {
	seed := harness.Seed()
	t.Logf("seed %d (PHANTOM_SEED)", seed)
	for _, bytes := range []int64{MinBytes, 4 << 10, 16 << 10, 1 << 20} {
		c, err := New(bytes)
		require.NoError(t, err)
		var models [2]*model
		for i := range models {
			models[i] = &model{T: t, rng: rand.New(rand.NewPCG(seed, uint64(bytes)+uint64(i))), tree: c.NewTree(), stored: map[string]item{}, reads: map[string]hlc.Timestamp{}}
		}
		for i := range 8000 {
			models[min(i%4, 1)].step()
		}
		if bytes == 1<<20 {
			require.Greater(t, models[1].hits, 1000, "a cache with room answers most reads")
		}
		require.NoError(t, c.Close())
		kind, _, _ := models[1].tree.Get(models[1].key(), nil, 0)
		require.Equal(t, Unknown, kind)
	}
}

// An interval of many leaves is one hit in each direction, and its pages are full.
func TestLongInterval(t *testing.T) {
	const rows = 100_000
	c, err := New(8 << 20)
	require.NoError(t, err)
	defer c.Close()
	tree, l := c.NewTree(), new(Load)
	tree.BeginLoad(l, "k")
	l.Commit("l")
	w := tree.Write()
	for i := range rows {
		w.Update(fmt.Sprintf("k%07d", i), Present, 1, make([]byte, 34))
	}
	w.Close()
	require.Less(t, len(c.leaves), rows*(headerBytes+8+34+slotBytes)/maxPageBytes*21/20)
	for _, backward := range []bool{false, true} {
		s := &Scan{Start: "k", End: "l", Rows: 2 * rows, MaxBytes: 1 << 30, Backward: backward, Read: Read{At: 1}}
		outcome, _ := tree.Scan(s)
		require.Equal(t, Complete, outcome)
		require.Equal(t, rows, s.Len())
	}
}

// knownTree returns a tree that knows all keys from "a" to "z". Those in present have a row.
func knownTree(t *testing.T, present ...string) *Tree {
	c, err := New(1 << 20)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	tree, l := c.NewTree(), new(Load)
	tree.BeginLoad(l, "a")
	for _, key := range present {
		l.Add(key, Present, 1, nil)
	}
	l.Commit("z")
	return tree
}

func TestOwnScansDoNotCount(t *testing.T) {
	tree, a, b := knownTree(t), id.Key{Start: 1}, id.Key{Start: 2}
	tree.Scan(&Scan{Start: "j", End: "l", Rows: 1, Read: Read{At: 10, By: a}})
	tree.Scan(&Scan{Start: "j", End: "l", Rows: 1, Read: Read{At: 20, By: b}})
	for range 2 {
		require.Equal(t, hlc.Timestamp(20), tree.LastRead("k", a, false))
		require.Equal(t, hlc.Timestamp(10), tree.LastRead("k", b, false))
		tree.Clear()
	}
}

// A read counts for its keys, and not for their neighbours in the leaf or for the keys behind the last leaf. Eviction changes neither.
func TestReadCountsOnlyForItsKeys(t *testing.T) {
	long := "m" + strings.Repeat("-", 2*boundBytes)
	scan := func(start, end string, rows int, backward bool) func(*Tree) {
		return func(tree *Tree) {
			outcome, _ := tree.Scan(&Scan{Start: start, End: end, Rows: rows, Backward: backward, MaxBytes: 1 << 10, Read: Read{At: 20}})
			require.Equal(t, Complete, outcome)
		}
	}
	for name, c := range map[string]struct {
		read           func(*Tree)
		covers, spares []string
	}{
		"row":        {func(tree *Tree) { tree.Get("k", nil, 20) }, []string{"k"}, []string{"f", "j", "k\x00", "p", "zz"}},
		"absent key": {func(tree *Tree) { tree.Get("q", nil, 20) }, []string{"q"}, []string{"p", "r", "zz"}},
		"range":      {scan("g", "p", 10, false), []string{"g", "k", "o"}, []string{"f", "p", "zz"}},
		"first row":  {scan("g", "y", 1, false), []string{"g", "k"}, []string{"f", "k\x00", "p", "zz"}},
		"last row":   {scan("b", "y", 1, true), []string{"p", "x"}, []string{"k", "o", "y", "zz"}},
		"long keys":  {scan(long+"1", long+"5", 10, false), []string{long + "1", long + "4"}, []string{"k", "n"}},
	} {
		tree := knownTree(t, "f", "k", "p")
		tree.Get("r", nil, 10) // as a writer does before it inserts the key
		c.read(tree)
		for range 2 {
			for _, key := range c.covers {
				require.EqualValues(t, 20, tree.LastRead(key, id.Key{}, false), "%s: %q", name, key)
			}
			for _, key := range c.spares {
				require.Less(t, tree.LastRead(key, id.Key{}, false), hlc.Timestamp(20), "%s: %q", name, key)
			}
			tree.Clear()
		}
	}
}

// However many rows are read, no key without a version seems to be.
func TestReadsOfRowsSpareNewKeys(t *testing.T) {
	var rows []string
	for i := range 4000 {
		rows = append(rows, fmt.Sprintf("k%04d", i))
	}
	tree := knownTree(t, rows...)
	for _, key := range rows {
		kind, _, _ := tree.Get(key, nil, 20)
		require.Equal(t, Present, kind)
	}
	tree.Get("y", nil, 10)
	require.EqualValues(t, 10, tree.LastRead("y", id.Key{}, true))
	for _, key := range rows {
		require.Zero(t, tree.LastRead(key+"/new", id.Key{}, true))
	}
}
