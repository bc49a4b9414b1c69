package main

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

func main() {
	if len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: generate ZONEINFO OUTPUT")
		os.Exit(2)
	}
	archive, err := pack(os.DirFS(os.Args[1]))
	if err == nil {
		err = os.WriteFile(os.Args[2], archive, 0o600)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
}

// pack returns an archive of all zones, whose comment is the version. It has no times, so that it is reproducible.
func pack(zoneinfo fs.FS) ([]byte, error) {
	source, err := fs.ReadFile(zoneinfo, "tzdata.zi")
	if err != nil {
		return nil, err
	}
	version, names, err := parseSource(string(source))
	if err != nil {
		return nil, err
	}
	var archive bytes.Buffer
	w := zip.NewWriter(&archive)
	for _, name := range names {
		data, err := fs.ReadFile(zoneinfo, name)
		if err != nil {
			return nil, err
		}
		f, err := w.Create(name)
		if err == nil {
			_, err = f.Write(data)
		}
		if err != nil {
			return nil, err
		}
	}
	err = errors.Join(w.SetComment(version), w.Close())
	return archive.Bytes(), err
}

// parseSource returns the version of a tzdata.zi, and the sorted names of its zones and links.
func parseSource(text string) (version string, names []string, err error) {
	backzone := false
	for line := range strings.Lines(text) {
		switch words := strings.Fields(line); {
		case len(words) < 3:
		case words[0] == "#" && words[1] == "version":
			version = words[2]
		case words[0] == "#" && words[1] == "ddeps":
			backzone = slices.Contains(words, "backzone")
		case words[0] == "Z":
			names = append(names, words[1])
		case words[0] == "L":
			names = append(names, words[2])
		}
	}
	switch {
	case version == "":
		return "", nil, errors.New("tzdata.zi names no version")
	case !backzone: // Oslo would have the times of Berlin before 1970, unlike in PostgreSQL and in earlier releases
		return "", nil, errors.New("tzdata.zi lacks history before 1970: build it with PACKRATDATA=backzone PACKRATLIST=zone.tab")
	}
	slices.Sort(names)
	return version, names, nil
}
