package hostbinary

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// programName is that of the binary in archives and directories.
const programName = "phantom"

// A Finder gets the binary of each platform once.
type Finder struct {
	own       *debug.BuildInfo
	platform  Platform
	linkage   linkage
	sourceDir string // in the module at build time; "" if that was with -trimpath
	supplied  string // PHANTOM_BINARIES: a directory or a URL
	remark    func(format string, args ...any)

	mu    sync.Mutex
	found map[Platform]func() (*Binary, error) // guarded by mu
}

// NewFinder returns a finder for this program. remark announces slow steps, and how a binary may differ from this one.
func NewFinder(remark func(format string, args ...any)) *Finder {
	self, _ := os.Executable() // Find reports that
	own, _ := debug.ReadBuildInfo()
	f := &Finder{
		own: cmp.Or(own, &debug.BuildInfo{}), platform: Platform{runtime.GOOS, runtime.GOARCH}, linkage: linkageOf(self),
		supplied: os.Getenv("PHANTOM_BINARIES"), remark: remark, found: map[Platform]func() (*Binary, error){},
	}
	if _, file, _, ok := runtime.Caller(0); ok && filepath.IsAbs(file) {
		f.sourceDir = filepath.Dir(file)
	}
	return f
}

// Find returns a binary that runs on a system.
func (f *Finder) Find(ctx context.Context, s System) (*Binary, error) {
	path := filepath.Join(f.supplied, s.String(), programName)
	var get func(context.Context, Platform) (*Binary, error)
	switch _, err := os.Stat(path); {
	case f.supplied != "" && err == nil:
		get = func(_ context.Context, p Platform) (*Binary, error) { return f.load(path, p) }
	case s.Platform == f.platform && f.linkage.runsOn(s):
		return compressSelf()
	case !s.isReleased():
		return nil, fmt.Errorf("it is %v: expected Linux or macOS on amd64 or arm64", s)
	case isRelease(f.own.Main.Version):
		get = f.download
	default:
		get = f.build
	}
	f.mu.Lock()
	once := f.found[s.Platform]
	if once == nil {
		once = sync.OnceValues(func() (*Binary, error) { return get(ctx, s.Platform) })
		f.found[s.Platform] = once
	}
	f.mu.Unlock()
	b, err := once()
	if err != nil {
		return nil, fmt.Errorf("no binary for %v: %w; PHANTOM_BINARIES can name a directory with a static %[1]v/%[3]s of this version", s, err, programName)
	}
	return b, nil
}

// load verifies a binary by what the go command has recorded in it, and compresses it.
func (f *Finder) load(path string, p Platform) (*Binary, error) {
	info, err := buildinfo.ReadFile(path)
	if err != nil {
		return nil, err
	}
	switch built := (Platform{setting(info, "GOOS"), setting(info, "GOARCH")}); {
	case info.Path != f.own.Path:
		return nil, fmt.Errorf("%s is the program %s, expected %s", path, info.Path, f.own.Path)
	case built != p:
		return nil, fmt.Errorf("%s is for %v", path, built)
	case linkageOf(path).loader != "":
		return nil, errors.New(path + " is linked dynamically")
	}
	// One commit can have two versions, in clones with and without its tag.
	own, other := commitOf(f.own), commitOf(info)
	if own == "" || other == "" {
		own, other = f.own.Main.Version, info.Main.Version
	}
	isUnknown := own == "" || own == "(devel)"
	if !isUnknown && own != other {
		return nil, fmt.Errorf("%s is built from %s, expected %s", path, other, own)
	}
	if isUnknown || strings.HasSuffix(own, dirty) {
		f.remark("this binary names no unmodified commit, so the one for %v is not verified to have the same source", p)
	}
	if setting(info, "CGO_ENABLED") != "1" {
		f.remark("the binary for %v is built without a C compiler, so its nodes have the slower SQL parser", p)
	}
	return compress(path)
}

// dirty ends the version of a modified checkout.
const dirty = "+dirty"

func commitOf(info *debug.BuildInfo) string {
	if setting(info, "vcs.modified") == "true" {
		return setting(info, "vcs.revision") + dirty
	}
	return setting(info, "vcs.revision")
}

func setting(info *debug.BuildInfo, key string) string {
	for _, s := range info.Settings {
		if s.Key == key {
			return s.Value
		}
	}
	return ""
}
