package history

import (
	"archive/zip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/artifact"
)

// text is the output of a benchmark that took so long.
func text(ns float64) []byte {
	return fmt.Appendf(nil, "phantom-mode: standard\nphantom-fs: ext4\ngoos: linux\ngoarch: amd64\npkg: a.b/c\ncpu: x\nBenchmarkPut/clients=4-2 100 %g ns/op\nPASS\n", ns)
}

// day is the time of a run.
func day(i int) time.Time { return time.Date(2026, 11, 1+i, 3, 0, 0, 0, time.UTC) }

func run(i int) Run {
	return Run{Environment: artifact.Environment{Start: day(i), Commit: fmt.Sprintf("%07x", i)}, Source: "results.txt"}
}

func newStore(t *testing.T, runs int) (s *Store, ids []string) {
	t.Helper()
	s, err := Create(filepath.Join(t.TempDir(), "trend"))
	require.NoError(t, err)
	for i := range runs {
		id, added, err := s.Add(run(i), text(float64(100+i)))
		require.NoError(t, err)
		require.True(t, added)
		ids = append(ids, id)
	}
	return s, ids
}

// load reads everything and requires that nothing is wrong.
func load(t *testing.T, s *Store) []Stored {
	t.Helper()
	list, problems, err := s.Load(1000)
	require.NoError(t, err)
	require.Empty(t, problems)
	return list
}

func TestRunsRoundTrip(t *testing.T) {
	s, ids := newStore(t, 3)
	list := load(t, s)
	require.Len(t, list, 3)
	for i, r := range list {
		require.Equal(t, ids[i], r.ID)
		require.Equal(t, run(i).Environment, r.Environment)
		require.Equal(t, []float64{float64(100 + i)}, r.Results.Rows()[0].Values("ns/op"))
	}
	list, _, err := s.Load(1)
	require.NoError(t, err)
	require.Equal(t, ids[2], list[0].ID, "the last ones are read")

	again := run(1)
	again.Environment.Start = day(9)
	id, added, err := s.Add(again, text(101))
	require.NoError(t, err)
	require.False(t, added, "a text counts once")
	require.Equal(t, ids[1], id)
	_, added, err = s.Add(run(2), text(101))
	require.NoError(t, err)
	require.True(t, added, "two commits may have measured the same")

	r := run(9)
	r.Environment.Commit = "HEAD"
	_, _, err = s.Add(r, text(1))
	require.EqualError(t, err, `history: commit "HEAD": expected 7 to 64 hexadecimal digits`)

	_, err = Open(t.TempDir())
	require.ErrorContains(t, err, "no directory runs in it: expected a directory of results")
	_, err = Open(s.dir)
	require.NoError(t, err)
}

// A truncated or edited file is reported by name, and the others are read.
func TestBrokenFilesAreNamed(t *testing.T) {
	edit := func(old, text string) func(string) string {
		return func(s string) string { return strings.Replace(s, old, text, 1) }
	}
	for _, c := range []struct {
		name  string
		spoil func(string) string
		want  string
	}{
		{"torn", func(s string) string { return s[:len(s)-9] }, "torn or edited: "},
		{"torn in its first line", func(s string) string { return s[:20] }, "torn or edited: "},
		{"empty", func(string) string { return "" }, "the first line begins with \"\": "},
		{"edited", edit("101 ns/op", "11 ns/op"), "torn or edited: "},
		{"another commit", edit("0000001", "0000002"), "torn or edited: "},
		{"conflict of a merge", func(s string) string { return "<<<<<<< HEAD\n" + s }, "the first line begins with \"<<<<<<< HEAD\": "},
		{"line ends of another system", func(s string) string { return strings.ReplaceAll(s, "\n", "\r\n") }, "torn or edited: "},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, ids := newStore(t, 3)
			path := filepath.Join(s.dir, runsDir, ids[1]+".txt")
			file, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(path, []byte(c.spoil(string(file))), 0o600))
			list, problems, err := s.Load(1000)
			require.NoError(t, err)
			require.Len(t, list, 2)
			require.Len(t, problems, 1)
			require.True(t, strings.HasPrefix(problems[0].String(), path+": "+c.want), problems[0].String())

			packed, err := s.Pack(day(10))
			require.NoError(t, err)
			require.Equal(t, 2, packed)
			require.FileExists(t, path, "a damaged file is kept for inspection")

			id, added, err := s.Add(run(1), text(101))
			require.NoError(t, err)
			require.True(t, added, "the store does not have it")
			require.Equal(t, ids[1], id)
			require.Len(t, load(t, s), 3)
		})
	}
}

func TestFilesThatAreNoRuns(t *testing.T) {
	s, ids := newStore(t, 2)
	runs := filepath.Join(s.dir, runsDir)
	require.NoError(t, os.Rename(filepath.Join(runs, ids[0]+".txt"), filepath.Join(runs, "20200101T000000Z-000000000000.txt")))
	require.NoError(t, os.WriteFile(filepath.Join(runs, "notes.txt"), nil, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(runs, ids[1]+".txt.1.tmp"), nil, 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(s.dir, packsDir), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, packsDir, "2026-10-1.zip"), []byte("PK"), 0o600))
	list, problems, err := s.Load(1000)
	require.NoError(t, err)
	require.Len(t, list, 1)
	require.Len(t, problems, 3)
	require.Contains(t, problems[0].String(), "notes.txt: expected the file of a run")
	require.Contains(t, problems[1].String(), "2026-10-1.zip: ")
	require.Contains(t, problems[2].String(), "renamed: expected the name "+ids[0])
}

// Concurrent writers, packers and readers: no record is lost, and each reader sees all records
// from before it began.
func TestManyAtOnce(t *testing.T) {
	s, _ := newStore(t, 0)
	const writers, each = 4, 8
	var wg sync.WaitGroup
	for w := range writers {
		wg.Go(func() {
			own := &Store{s.dir} // as another process has it
			for i := range each {
				if _, added, err := own.Add(run(i), text(float64(1000*w+i+1))); err != nil || !added {
					t.Errorf("writer %d: added %v, %v", w, added, err)
				}
				before, problems, err := own.Load(1000)
				if err != nil || len(problems) > 0 || len(before) < i+1 {
					t.Errorf("writer %d has added %d runs and reads %d: %v, %v", w, i+1, len(before), problems, err)
				}
				if _, err := own.Pack(day(i)); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()
	require.Len(t, load(t, s), writers*each)
}

func TestPackKeepsEveryByte(t *testing.T) {
	s, ids := newStore(t, 40) // two months
	before, files := load(t, s), map[string]string{}
	for _, id := range ids {
		file, err := os.ReadFile(filepath.Join(s.dir, runsDir, id+".txt"))
		require.NoError(t, err)
		files[id+".txt"] = string(file)
	}
	packed, err := s.Pack(day(35))
	require.NoError(t, err)
	require.Equal(t, 35, packed)
	after := load(t, s)
	require.Len(t, after, len(before))
	for i := range after {
		require.Equal(t, before[i].Run, after[i].Run)
		require.Equal(t, before[i].Results.Samples[0].Values, after[i].Results.Samples[0].Values)
	}
	left, err := readFolder(filepath.Join(s.dir, runsDir))
	require.NoError(t, err)
	require.Len(t, left, 5)
	packs, err := filepath.Glob(filepath.Join(s.dir, packsDir, "2026-1?-*.zip"))
	require.NoError(t, err)
	require.Len(t, packs, 2)
	for _, path := range packs {
		z, err := zip.OpenReader(path)
		require.NoError(t, err)
		for _, f := range z.File {
			r, err := f.Open()
			require.NoError(t, err)
			file, err := io.ReadAll(r)
			require.NoError(t, err)
			require.Equal(t, files[f.Name], string(file))
			delete(files, f.Name)
		}
		require.NoError(t, z.Close())
	}
	require.Len(t, files, 5)
	_, added, err := s.Add(run(0), text(100))
	require.NoError(t, err)
	require.False(t, added, "what is packed is known")
	packed, err = s.Pack(day(35))
	require.NoError(t, err)
	require.Zero(t, packed)
}

func TestProcessesOfARun(t *testing.T) {
	probe := func(ns int64) *artifact.Probe { return &artifact.Probe{P50: ns, Count: 3} }
	env := func(i int, ns int64) artifact.Environment {
		return artifact.Environment{ID: fmt.Sprint(i), Start: day(i), Commit: "1234567", Compute: probe(ns), Disk: &artifact.DiskProbe{Fdatasync: probe(10 * ns)}}
	}
	all := map[string]artifact.Environment{"a": env(2, 100), "b": env(1, 300), "c": env(3, 110), "d": {Start: day(4), Commit: "1234567", Modified: true}}
	r, err := NewRun(all)
	require.NoError(t, err)
	require.Equal(t, day(1), r.Environment.Start)
	require.Equal(t, artifact.Probe{P50: 110, Count: 9}, *r.Environment.Compute)
	require.Equal(t, artifact.Probe{P50: 1100, Count: 9}, *r.Environment.Disk.Fdatasync)
	require.Nil(t, r.Environment.Disk.Fsync)
	require.Equal(t, "1234567+", r.Commit())
	all["e"] = artifact.Environment{Commit: "89abcde", Start: day(5)}
	_, err = NewRun(all)
	require.EqualError(t, err, "artifacts of the commits 1234567 and 89abcde: expected those of one run")
	_, err = NewRun(nil)
	require.ErrorContains(t, err, "no environment")
}

// A run that a later version wrote is reported and left unchanged, even if the same text is added again.
func TestRunsOfALaterVersionStay(t *testing.T) {
	s, ids := newStore(t, 1)
	path := filepath.Join(s.dir, runsDir, ids[0]+".txt")
	rest := fmt.Sprintf("%s{\"schema\":2,\"environment\":\"another form\"}\n%s", headerPrefix, text(100))
	later := headerPrefix + checksum([]byte(rest)) + "\n" + rest
	require.NoError(t, os.WriteFile(path, []byte(later), 0o600))
	const want = "schema 2: expected 1: use the later version of phantom that wrote it"

	list, problems, err := s.Load(10)
	require.NoError(t, err)
	require.Empty(t, list)
	require.Len(t, problems, 1)
	require.Equal(t, path, problems[0].File)
	require.Equal(t, want, problems[0].Text)
	_, _, err = s.Add(run(0), text(100))
	require.ErrorContains(t, err, path+": "+want)
	packed, err := s.Pack(day(9))
	require.NoError(t, err)
	require.Zero(t, packed)
	got, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, later, string(got))
}

// A backfill adds the runs of many commits within a second, and their checksums must not shuffle them.
func TestRunsOfOneSecondKeepTheirOrder(t *testing.T) {
	s, err := Create(t.TempDir())
	require.NoError(t, err)
	var want, got []string
	for i := range 12 {
		r := run(0)
		r.Environment.Commit = fmt.Sprintf("%07d", i)
		_, _, err := s.Add(r, text(1))
		require.NoError(t, err)
		want = append(want, r.Environment.Commit)
	}
	runs, _, err := s.Load(100)
	require.NoError(t, err)
	for _, r := range runs {
		got = append(got, r.Environment.Commit)
	}
	require.Equal(t, want, got)
}
