package falsealarms

import (
	"crypto/sha256"
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/phantomdb/phantomdb/harness/measure"
)

// benchmarks stand for what people measure, from steady to noisy. They do not use the harness, and go test -bench has no part in
// them: they are none of this project's.
var benchmarks = []struct {
	name    string
	measure func(*testing.B)
}{
	{"Hash", measureHash},
	{"Sort", measureSort},
	{"Lookup", measureLookup},
	{"Decode", measureDecode},
	{"Channel", measureChannel},
	{"Pipe", measurePipe},
	{"Parallel", measureParallel},
	{"Sync", measureSync},
}

// measureHash keeps one processor busy and touches no memory.
func measureHash(b *testing.B) {
	var block [4096]byte
	defer processorTime(b)()
	for b.Loop() {
		sum := sha256.Sum256(block[:])
		copy(block[:], sum[:])
	}
}

// measureSort depends on how well branches are predicted.
func measureSort(b *testing.B) {
	values := make([]int, 10_000)
	random := rand.New(rand.NewPCG(1, 2))
	defer processorTime(b)()
	for b.Loop() {
		for i := range values {
			values[i] = random.Int()
		}
		slices.Sort(values)
	}
}

// measureLookup depends on caches that other programs use too.
func measureLookup(b *testing.B) {
	const size = 1 << 17
	index := make(map[uint64]uint64, size)
	for i := range uint64(size) {
		index[i*0x9e3779b97f4a7c15] = i
	}
	sum, i := uint64(0), uint64(0)
	defer processorTime(b)()
	for b.Loop() {
		i = (i*5 + 1) % size
		sum += index[i*0x9e3779b97f4a7c15]
	}
	_ = sum
}

// measureDecode allocates, and the collector needs the other processors.
func measureDecode(b *testing.B) {
	type item struct {
		Name string
		Tags map[string][]int
	}
	var items []item
	for i := range 100 {
		items = append(items, item{strconv.Itoa(i), map[string][]int{"a": {i, i + 1}, "b": {i}}})
	}
	text, err := json.Marshal(items)
	if err != nil {
		b.Fatal(err)
	}
	defer processorTime(b)()
	for b.Loop() {
		var back []item
		if err := json.Unmarshal(text, &back); err != nil {
			b.Fatal(err)
		}
	}
}

// measureChannel passes a token between two goroutines, by Go's scheduler.
func measureChannel(b *testing.B) {
	there, back := make(chan int), make(chan int)
	go func() {
		for i := range there {
			back <- i
		}
		close(back)
	}()
	defer processorTime(b)()
	for b.Loop() {
		there <- 1
		<-back
	}
	close(there)
	<-back
}

// measurePipe passes a byte between two threads, by the kernel's scheduler.
func measurePipe(b *testing.B) {
	fromMain, toOther, err := os.Pipe()
	if err != nil {
		b.Fatal(err)
	}
	fromOther, toMain, err := os.Pipe()
	if err != nil {
		b.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		one := make([]byte, 1)
		for {
			if _, err := fromMain.Read(one); err != nil {
				return // the other end is closed
			}
			_, _ = toMain.Write(one)
		}
	}()
	one := make([]byte, 1)
	defer processorTime(b)()
	for b.Loop() {
		_, _ = toOther.Write(one)
		_, _ = fromOther.Read(one)
	}
	toOther.Close()
	<-done
	for _, f := range []*os.File{fromMain, fromOther, toMain} {
		f.Close()
	}
}

// measureParallel needs all processors, which it seldom has alone.
func measureParallel(b *testing.B) {
	defer processorTime(b)()
	b.RunParallel(func(p *testing.PB) {
		var block [1024]byte
		for p.Next() {
			sum := sha256.Sum256(block[:])
			copy(block[:], sum[:])
		}
	})
}

// measureSync waits for a disk.
func measureSync(b *testing.B) {
	f, err := os.Create(filepath.Join(b.TempDir(), "log"))
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	block := make([]byte, 4096)
	defer processorTime(b)()
	for b.Loop() {
		if _, err := f.WriteAt(block, 0); err != nil {
			b.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			b.Fatal(err)
		}
	}
}

const processorUnit = "cpu-ns/op"

// processorTime adds a metric of what is used from here to the call of what it returns.
func processorTime(b *testing.B) (stop func()) {
	used := func() time.Duration {
		user, system, _ := measure.CPU()
		return user + system
	}
	start := used()
	return func() { b.ReportMetric(float64(used()-start)/float64(b.N), processorUnit) }
}
