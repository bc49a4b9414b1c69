package hostbinary

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/phantomdb/phantomdb/harness/internal/base/wholefile"
)

// isRelease reports whether a version is a tag, and neither a pseudo-version nor modified.
var isRelease = regexp.MustCompile(`^v\d+\.\d+\.\d+(-[a-z]+\.?\d*)?$`).MatchString

const (
	// maxFileBytes is ten times a binary. It bounds what a wrong address can send.
	maxFileBytes = 1 << 30
	// downloadTimeout allows for 0.5 Mbit/s.
	downloadTimeout = 10 * time.Minute
)

// download returns the binary of this release, and keeps it in the user's cache. .ci/publish/binaries names the files.
func (f *Finder) download(ctx context.Context, p Platform) (*Binary, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return nil, err
	}
	version := f.own.Main.Version
	path := filepath.Join(cache, "phantomdb", version, p.String(), programName)
	if b, err := f.load(path, p); err == nil {
		return b, nil
	}
	from := cmp.Or(f.supplied, "https://"+f.own.Main.Path+"/releases/download/"+version)
	name := fmt.Sprintf("phantomdb_%s_%v.tar.gz", strings.TrimPrefix(version, "v"), p)
	f.remark("fetching %s", name)
	checksums, err := fetch(ctx, from, "checksums.txt")
	if err != nil {
		return nil, err
	}
	archive, err := fetch(ctx, from, name)
	if err != nil {
		return nil, err
	}
	if !bytes.Contains(checksums, fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(archive), name)) {
		return nil, fmt.Errorf("%s does not match checksums.txt", name)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	if err := wholefile.WritePrivate(path, func(w io.Writer) error { return extractProgram(w, archive) }); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", programName, name, err)
	}
	return f.load(path, p)
}

// fetch reads a file below a URL or in a directory.
func fetch(ctx context.Context, from, name string) ([]byte, error) {
	if !strings.Contains(from, "://") {
		return os.ReadFile(filepath.Join(from, name))
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(from, "/")+"/"+name, nil)
	if err != nil {
		return nil, err
	}
	r.Close = true
	answer, err := (&http.Client{Timeout: downloadTimeout}).Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", r.URL.Redacted(), answer.Status)
	}
	return io.ReadAll(io.LimitReader(answer.Body, maxFileBytes))
}

func extractProgram(to io.Writer, archive []byte) error {
	plain, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return err
	}
	files := tar.NewReader(io.LimitReader(plain, maxFileBytes))
	for {
		header, err := files.Next()
		if err != nil {
			return err
		}
		if header.Name == programName {
			_, err := io.CopyN(to, files, header.Size)
			return err
		}
	}
}
