package hostbinary

import (
	"archive/zip"
	"debug/buildinfo"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/phantomdb/phantomdb/harness/slowtest"
)

var linuxHost = System{Platform: Platform{"linux", runtime.GOARCH}}

// The tests' stand-in for this program.
const module, mainSource = "phantom.test/phantom", `package main; func main() { print("runs") }`

func shell(t *testing.T, script string) string {
	t.Helper()
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// checkOut changes to a directory with a clone of the stand-in in src.
func checkOut(t *testing.T) {
	t.Setenv("GOCACHE", strings.TrimSpace(shell(t, "go env GOCACHE")))
	for name, value := range map[string]string{"XDG_CACHE_HOME": t.TempDir(), "GOPROXY": "off", "GOSUMDB": "off", "PHANTOM_BINARIES": "files"} {
		t.Setenv(name, value)
	}
	t.Chdir(t.TempDir())
	shell(t, `mkdir files; git init -q src; cd src; git config user.name a; git config user.email a@phantom.test
		printf 'module `+module+`\ngo 1.26\n' >go.mod; echo '`+mainSource+`' >main.go; git add .; git commit -qm one`)
}

const buildDesk = "go build -C src -buildvcs=true -o ../phantom; "

// onMac returns the finder that the binary phantom would have on a Mac, and its remarks.
func onMac(t *testing.T) (*Finder, *strings.Builder) {
	remarks := new(strings.Builder)
	f := NewFinder(func(format string, args ...any) { fmt.Fprintf(remarks, format, args...) })
	own, err := buildinfo.ReadFile("phantom")
	require.NoError(t, err)
	f.own, f.platform, f.sourceDir = own, Platform{"darwin", "arm64"}, "src"
	return f, remarks
}

// requireFound runs the binary that two hosts get, and returns the remarks.
func requireFound(t *testing.T) string {
	t.Helper()
	f, remarks := onMac(t)
	b, err := f.Find(t.Context(), linuxHost)
	require.NoError(t, err)
	again, _ := f.Find(t.Context(), linuxHost)
	require.Same(t, b, again)
	content, _, err := b.Open(false)
	require.NoError(t, err)
	data, err := io.ReadAll(content)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile("received", data, 0o600))
	require.Equal(t, "runs", shell(t, "chmod +x received; ./received"))
	return remarks.String()
}

func requireRefused(t *testing.T, s System, want string) {
	t.Helper()
	f, _ := onMac(t)
	_, err := f.Find(t.Context(), s)
	require.ErrorContains(t, err, want)
}

func TestReleaseIsVerifiedAndCached(t *testing.T) {
	slowtest.Mark(t)
	checkOut(t)
	mirror := httptest.NewServer(http.FileServer(http.Dir("files")))
	defer mirror.Close()
	t.Setenv("PHANTOM_BINARIES", mirror.URL)
	shell(t, "git -C src tag v0.5.0; "+buildDesk)
	requireRefused(t, linuxHost, "checksums.txt: 404")

	publish := func(dir string) {
		shell(t, "cd files; tar -czf phantomdb_0.5.0_"+linuxHost.String()+".tar.gz -C ../"+dir+" phantom; sha256sum phantomdb_* >checksums.txt")
	}
	shell(t, "cd src; git commit -q --allow-empty -m two; go build -buildvcs=true -o ../other/phantom")
	publish("other")
	requireRefused(t, linuxHost, "is built from")

	publish(".")
	shell(t, "truncate -s +1 files/*.gz")
	requireRefused(t, linuxHost, "does not match checksums.txt")

	publish(".")
	require.Contains(t, requireFound(t), "fetching")
	mirror.Close()
	require.NotContains(t, requireFound(t), "fetching")

	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("PHANTOM_BINARIES", "files")
	require.Contains(t, requireFound(t), "fetching")
}

func TestOtherVersionsAreBuiltOrSupplied(t *testing.T) {
	slowtest.Mark(t)
	checkOut(t)
	shell(t, buildDesk)
	require.NotContains(t, requireFound(t), "not verified")

	shell(t, "echo >>src/main.go")
	requireRefused(t, linuxHost, "+dirty, expected")
	shell(t, buildDesk)
	require.Contains(t, requireFound(t), "not verified")

	shell(t, "install -D phantom files/darwin_amd64/phantom; install -D phantom files/"+linuxHost.String()+"/phantom")
	require.NotContains(t, requireFound(t), "building")
	requireRefused(t, System{Platform: Platform{"darwin", "amd64"}}, "is for linux_")
}

func TestInstalledCommitIsBuiltFromItsModule(t *testing.T) {
	slowtest.Mark(t)
	checkOut(t)
	const version = "v0.4.1-0.20260101000000-0123456789ab"
	proxy := t.TempDir()
	files := proxy + "/" + module + "/@v/"
	shell(t, "mkdir -p "+files+"; cp src/go.mod "+files+version+".mod; rm -rf src; cd "+files+`; echo '{"Version":"`+version+`"}' | tee ../@latest >`+version+".info; : >list")
	archive, err := os.Create(files + version + ".zip")
	require.NoError(t, err)
	defer archive.Close()
	w := zip.NewWriter(archive)
	main, err := w.Create(module + "@" + version + "/main.go")
	require.NoError(t, err)
	fmt.Fprint(main, mainSource)
	require.NoError(t, w.Close())
	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -modcacherw")
	shell(t, "GOBIN=$PWD go install "+module+"@"+version)
	require.NotContains(t, requireFound(t), "not verified")
}

func TestDynamicBinaryNeedsItsCLibrary(t *testing.T) {
	l := linkageOf("/bin/sh")
	libc, err := exec.Command("getconf", "GNU_LIBC_VERSION").Output()
	if err != nil {
		t.Skip("this system has no glibc")
	}
	require.FileExists(t, l.loader)
	require.True(t, l.runsOn(System{HasLoader: true, Libc: string(libc)}))
	for _, s := range []System{{HasLoader: true, Libc: "glibc 2.5"}, {HasLoader: true}, {Libc: string(libc)}} {
		require.False(t, l.runsOn(s), "%#v", s)
		require.True(t, linkage{}.runsOn(s))
	}
}
