package scenario

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
)

var points = []string{"a", "b", "c", "d"}

// Seeds differ in their workloads and faults, reach all of them, and survive a file.
func TestSeedsCoverEverything(t *testing.T) {
	path, kinds, workloads := filepath.Join(t.TempDir(), "s.json"), map[Kind]int{}, map[Workload]int{}
	const seeds = 100
	for seed := range uint64(seeds) {
		s := Draw(seed, points)
		require.NoError(t, s.Write(path))
		read, err := Read(path)
		require.NoError(t, err)
		require.Equal(t, s.Faults, read.Faults)
		require.Equal(t, s.Clients, read.Clients)
		require.Equal(t, s, Draw(seed, points))
		for _, k := range Kinds {
			if slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Kind == k }) {
				kinds[k]++
			}
		}
		for i := 0; i < len(s.Clients); i += clientsPerWorkload {
			workloads[s.Clients[i].Workload]++
		}
	}
	for _, k := range Kinds {
		require.True(t, kinds[k] >= seeds/20 && kinds[k] < 2*seeds/3, "%s: %d seeds", k, kinds[k])
	}
	for _, w := range Workloads {
		require.True(t, workloads[w] > 0 && workloads[w] < seeds/3, "%s: %d seeds", w, workloads[w])
	}
}

const validFile = `{"Nodes": 3, "Think": "1s", "LinkDelay": "1ms", "SyncDelay": "1ms", "AdvisoryLease": "5s",
	"Clients": [{"Workload": "sequence"}], "Faults": [{"Kind": "split", "Node": 2}]}`

func TestMistakesInFilesAreNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s.json")
	for want, change := range map[string][2]string{
		`workload "serial"`: {"sequence", "serial"}, `fault "spilt"`: {"split", "spilt"}, "Pick from 0": {": 2", ": -2"},
		`unknown field "Nods"`: {"Nodes", "Nods"}, "missing unit": {"1s", "1"}, "expected at least 3": {": 3", ": 1"},
		"a Format of 1": {"{", `{"Format": 1,`}, `fault "split" stays`: {`"Node":`, `"Stays": true, "Node":`},
		"line 2: invalid character": {"}]}", "},]}"}, "more text": {"}]}", "}]} {}"}, "is empty": {validFile, ""}, "at most 20": {": 3", ": 1000"},
		"shards merge in time": {"{", `{"ShardBytes": 65536,`},
		"At within Length":     {`"Node":`, `"At": "1s", "Node":`}, "in this order": {`"sequence"`, `"sequence", "Until": "-2s"`},
	} {
		require.NoError(t, os.WriteFile(path, []byte(strings.Replace(validFile, change[0], change[1], 1)), 0o600))
		_, err := Read(path)
		require.ErrorContains(t, err, want)
	}
}

func TestEditedFaultsAreSorted(t *testing.T) {
	s, path := Draw(1, points), filepath.Join(t.TempDir(), "s.json")
	s.Faults = []Fault{{Kind: Kill, At: milliseconds(1500)}, {Kind: Pause, At: milliseconds(1000)}}
	require.NoError(t, s.Write(path))
	read, err := Read(path)
	require.NoError(t, err)
	require.Equal(t, []Fault{s.Faults[1], s.Faults[0]}, read.Faults)
}

func TestFilesFromOtherEditors(t *testing.T) {
	path, wide := filepath.Join(t.TempDir(), "s.json"), []byte(nil)
	for _, unit := range utf16.Encode([]rune("\uFEFF" + validFile + "\r\n")) {
		wide = append(wide, byte(unit), byte(unit>>8))
	}
	for _, content := range [][]byte{[]byte("\uFEFF" + validFile), wide} {
		require.NoError(t, os.WriteFile(path, content, 0o600))
		s, err := Read(path)
		require.NoError(t, err)
		require.Equal(t, []Fault{{Kind: Split, Node: 2}}, s.Faults)
	}
}

// The failure needs two faults and a client at the time of the second one, and shows with every third seed.
func TestShrinkKeepsWhatMatters(t *testing.T) {
	for seed := range uint64(30) {
		s := Draw(3*seed, points)
		needed, client := []Fault{s.Faults[1], s.Faults[len(s.Faults)/2+1]}, s.Clients[1].Seed
		at := needed[1].At
		fails := func(c Scenario) bool {
			return c.Seed%3 == 0 && slices.Contains(c.Faults, needed[0]) && slices.Contains(c.Faults, needed[1]) &&
				slices.ContainsFunc(c.Clients, func(c Client) bool { return c.Seed == client && c.From <= at && at < c.Until })
		}
		small := Shrink(s, fails)
		require.True(t, fails(small))
		require.Equal(t, needed, small.Faults)
		require.Empty(t, small.Points)
		require.Len(t, small.Clients, 1)
		require.LessOrEqual(t, small.Clients[0].Until-small.Clients[0].From, 4*shortest)
	}
}
