package main

import (
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
)

// firstPath is where this check entered the history. Unlike a hash it survives a rebase.
const firstPath = ".ci/tools/style"

// A repository is the root of a git working tree.
type repository string

func (r repository) git(input string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir = string(r)
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSuffix(string(out), "\n"), nil
}

// base returns the commit to compare with, and fetches the history if a shallow clone lacks it.
func (r repository) base(revision string, log io.Writer) (string, error) {
	commit, err := r.localBase(revision)
	if err == nil {
		return commit, nil
	}
	if shallow, _ := r.git("", "rev-parse", "--is-shallow-repository"); shallow != "true" {
		return "", err
	}
	fmt.Fprintln(log, "style: this shallow clone lacks the base: fetching the history")
	if _, err := r.git("", "fetch", "--quiet", "--unshallow"); err != nil {
		return "", err
	}
	return r.localBase(revision)
}

// localBase returns the merge base with a revision, or by default the last commit without this check. The upstream branch would
// leave nothing to check after a push or in a fresh clone.
func (r repository) localBase(revision string) (string, error) {
	if revision != "" {
		return r.git("", "merge-base", "--end-of-options", "HEAD", revision)
	}
	commits, err := r.git("", "rev-list", "--topo-order", "--reverse", "HEAD", "--", firstPath)
	if err != nil {
		return "", err
	}
	first, _, _ := strings.Cut(commits, "\n")
	// The oldest commit of a shallow clone seems to add every file, but it has no parent.
	parent, err := r.git("", "rev-parse", "--verify", first+"^")
	if err != nil {
		return "", fmt.Errorf("the history has no commit before the one that added %s: name a base revision", firstPath)
	}
	return parent, nil
}

// changedFiles returns the Go files that differ between a commit and the working tree, including deleted and untracked files.
func (r repository) changedFiles(commit string) ([]string, error) {
	tracked, err := r.git("", "diff", "-z", "--name-only", "--no-renames", commit, "--", "*.go")
	if err != nil {
		return nil, err
	}
	untracked, err := r.git("", "ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	files := strings.FieldsFunc(tracked+untracked, func(c rune) bool { return c == 0 })
	slices.Sort(files)
	return slices.Compact(files), err
}

// sources returns the contents of the files that a commit has. One process reads them all, because there may be thousands.
func (r repository) sources(commit string, files []string) (map[string][]byte, error) {
	var request strings.Builder
	for _, file := range files {
		fmt.Fprintf(&request, "%s:%s\n", commit, file)
	}
	rest, err := r.git(request.String(), "cat-file", "--batch=%(objectsize)")
	if err != nil {
		return nil, err
	}
	sources := map[string][]byte{}
	for _, file := range files {
		var header string
		header, rest, _ = strings.Cut(strings.TrimPrefix(rest, "\n"), "\n")
		if strings.HasSuffix(header, " missing") {
			continue
		}
		var size int
		if _, err := fmt.Sscan(header, &size); err != nil {
			return nil, fmt.Errorf("reading the size of %s in %s: %w", file, commit, err)
		}
		sources[file] = []byte(rest[:size])
		rest = rest[size:]
	}
	return sources, nil
}
