package instructions

import (
	"cmp"
	"debug/elf"
	"debug/gosym"
	"errors"
	"regexp"
	"slices"
	"strings"
)

// CanRead reports whether valgrind accepts a binary: it needs the symbols, and older versions fail on Go's debug information.
func CanRead(binary string) bool {
	f, err := elf.Open(binary)
	if err != nil {
		return false
	}
	defer f.Close()
	return f.Section(".symtab") != nil && !slices.ContainsFunc(f.Sections, func(s *elf.Section) bool { return strings.HasSuffix(s.Name, "debug_info") })
}

// readSymbols returns the table of a binary's Go functions.
func readSymbols(binary string) (*gosym.Table, error) {
	f, err := elf.Open(binary)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	symbols, err := f.Symbols()
	if err != nil {
		return nil, err
	}
	// With cgo, C code precedes Go's in the section.
	text := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == "runtime.text" })
	section := cmp.Or(f.Section(".gopclntab"), f.Section(".data.rel.ro.gopclntab"))
	if text < 0 || section == nil {
		return nil, errors.New("the binary has no table of Go's functions")
	}
	data, err := section.Data()
	if err != nil {
		return nil, err
	}
	return gosym.NewTable(nil, gosym.NewLineTable(data, symbols[text].Value))
}

var (
	// timingDependent matches the runtime's files whose work depends on real time or on earlier work: the scheduler with its locks,
	// signals and virtual clock, the growth of stacks, the collector, the page heap and the heap's statistics.
	timingDependent = regexp.MustCompile(`(^|/)runtime/(proc|preempt\w*|lock_\w+|netpoll\w*|signal_\w+|(os|sys|time|cgroup)_linux\w*|synctest|` +
		`stack|stkframe|traceback|symtab\w*|mgc\w*|mwbbuf|mheap|mcentral|mspanset|mpage\w+|mpallocbits|mfixalloc|mem|mem_\w+|mstats|mprof|histogram)\.(go|s)$`)
	// randomized matches the scheduler's heap of timers, and the misses of the caches for type assertions, which fill at random.
	randomized = regexp.MustCompile(`^runtime\.(\(\*timers\)\.\w+|typeAssert|interfaceSwitch|getitab|\(\*itabTableType\)\.\w+)$`)
)

// repeats reports whether the count of a function is about the same in each run.
func (f *function) repeats() bool {
	return !strings.HasPrefix(f.name, "runtime.") || !(timingDependent.MatchString(f.start.File) || randomized.MatchString(f.name))
}
