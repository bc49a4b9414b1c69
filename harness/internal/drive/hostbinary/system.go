package hostbinary

import (
	"debug/elf"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// A Platform has Go's names of an operating system and an architecture.
type Platform struct{ OS, Arch string }

// PlatformOf converts the output of uname -sm.
func PlatformOf(uname string) Platform {
	system, machine, _ := strings.Cut(strings.ToLower(uname), " ")
	return Platform{system, strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(machine)}
}

// String returns the platform as the files of a release name it.
func (p Platform) String() string { return p.OS + "_" + p.Arch }

func (p Platform) isReleased() bool {
	return slices.Contains([]string{"linux", "darwin"}, p.OS) && slices.Contains([]string{"amd64", "arm64"}, p.Arch)
}

// A System is what a host offers to a binary.
type System struct {
	Platform
	// HasLoader says that the file of OwnLoader exists there.
	HasLoader bool
	// Libc is the output of getconf GNU_LIBC_VERSION, such as "glibc 2.28". It is empty for another C library.
	Libc string
}

// OwnLoader returns the path of this binary's dynamic loader, or "" if it is static or not for Linux.
func OwnLoader() string {
	self, _ := os.Executable() // Find reports that
	return linkageOf(self).loader
}

// A linkage is what an ELF binary needs of a host. A static one has the zero value.
type linkage struct {
	loader     string
	glibcMinor int // 34 for glibc 2.34
}

func linkageOf(path string) (l linkage) {
	f, err := elf.Open(path)
	if err != nil {
		return l
	}
	defer f.Close()
	for _, p := range f.Progs {
		if p.Type == elf.PT_INTERP {
			name, _ := io.ReadAll(p.Open())
			l.loader = strings.TrimRight(string(name), "\x00")
		}
	}
	symbols, _ := f.ImportedSymbols() // a static binary has none
	for _, s := range symbols {
		l.glibcMinor = max(l.glibcMinor, numberAfter("GLIBC_2.", s.Version))
	}
	return l
}

func (l linkage) runsOn(s System) bool {
	return l.loader == "" || (s.HasLoader && numberAfter("glibc 2.", s.Libc) >= l.glibcMinor)
}

// numberAfter returns 0 if the text lacks the prefix.
func numberAfter(prefix, text string) (n int) {
	_, _ = fmt.Sscanf(text, prefix+"%d", &n)
	return n
}
