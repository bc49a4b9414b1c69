package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// actions are the stand-ins of the actions of others, by name.
var actions = map[string]func(ctx context.Context, m *machine, with map[string]string, s scope) error{
	"actions/checkout":        checkout,
	"actions/upload-artifact": uploadArtifact,
	"actions/upload-pages-artifact": func(ctx context.Context, m *machine, with map[string]string, s scope) error {
		return uploadArtifact(ctx, m, map[string]string{"name": pagesArtifact, "path": with["path"], "if-no-files-found": "error"}, s)
	},
	"actions/deploy-pages": deployPages,
	// All jobs share the Go, the Node.js and the caches of this machine.
	"actions/setup-go": doNothing, "actions/setup-node": doNothing, "actions/cache/save": doNothing, "actions/cache/restore": doNothing,
}

func doNothing(context.Context, *machine, map[string]string, scope) error { return nil }

// checkout fetches what actions/checkout does: one commit, or with fetch-depth 0 all branches and tags. A pull request is its merge
// commit, without a branch.
func checkout(ctx context.Context, m *machine, with map[string]string, _ scope) error {
	for name := range with {
		if name != "fetch-depth" && name != "persist-credentials" {
			return fmt.Errorf("the rehearsal does not know the input %s of actions/checkout", name)
		}
	}
	e, remote := m.run.event, m.repository.remote()
	script := `git init -q . && git remote add origin "file://$REMOTE" && `
	if with["fetch-depth"] == "0" {
		// The objects are shared and not copied, which saves seconds.
		script += `echo "$REMOTE/objects" >.git/objects/info/alternates && git fetch -q origin '+refs/heads/*:refs/remotes/origin/*' '+refs/tags/*:refs/tags/*' "$REF" && `
	} else {
		script += `git fetch -q --no-tags --depth=1 origin "+$REF:$TRACKING" && `
	}
	tracking := strings.NewReplacer("refs/heads/", "refs/remotes/origin/", "refs/pull/", "refs/remotes/pull/").Replace(e.ref)
	if branch, ok := strings.CutPrefix(e.ref, "refs/heads/"); ok {
		script += `git checkout -q -B ` + branch + ` "$COMMIT"`
	} else {
		script += `git checkout -q --detach "$COMMIT"`
	}
	if !m.mayPush || with["persist-credentials"] == "false" {
		script += ` && git remote set-url --push origin the-job-may-not-push`
	}
	cmd := exec.CommandContext(ctx, "bash", "-c", script)
	cmd.Dir, cmd.Stdout, cmd.Stderr = m.workspace, m.log, m.log
	cmd.Env = append(slices.Clone(m.env), "REMOTE="+remote, "REF="+e.ref, "TRACKING="+tracking, "COMMIT="+e.commit)
	return m.repository.user.run(cmd)
}

// uploadArtifact stores the files that match the lines of path, relative to the directory that all lines share. A line that begins
// with ! excludes files, and hidden files are left out.
func uploadArtifact(_ context.Context, m *machine, with map[string]string, _ scope) error {
	var files, excluded []string
	root := ""
	for _, line := range strings.Fields(with["path"]) {
		pattern, excludes := strings.CutPrefix(line, "!")
		if !filepath.IsAbs(pattern) {
			pattern = filepath.Join(m.workspace, pattern)
		}
		found, err := filesMatching(pattern)
		if err != nil {
			return err
		}
		if excludes {
			excluded = append(excluded, found...)
			continue
		}
		if info, err := os.Stat(pattern); err != nil || !info.IsDir() {
			pattern = filepath.Dir(pattern)
		}
		files, root = append(files, found...), sharedDirectory(root, pattern)
	}
	files = slices.DeleteFunc(files, func(file string) bool { return slices.Contains(excluded, file) })
	if len(files) == 0 {
		if with["if-no-files-found"] == "error" {
			return fmt.Errorf("no files match %q", with["path"])
		}
		return nil
	}
	return writeArchive(artifactFile(m.repository.dir, fmt.Sprint(m.run.id), with["name"]), root, files)
}

// filesMatching returns the files that match a pattern, and those in the directories that do.
func filesMatching(pattern string) (files []string, err error) {
	matches, err := filepath.Glob(pattern)
	for _, match := range matches {
		err = errors.Join(err, filepath.WalkDir(match, func(path string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() && !strings.Contains(strings.TrimPrefix(path, filepath.Dir(match)), "/.") {
				files = append(files, path)
			}
			return err
		}))
	}
	return files, err
}

// sharedDirectory returns the deepest directory that contains two others. a may be "".
func sharedDirectory(a, b string) string {
	for a != "" && b != "/" && !strings.HasPrefix(a+"/", b+"/") {
		b = filepath.Dir(b)
	}
	return b
}

// writeArchive writes files below root to a new zip file. As on GitHub, a run has one artifact of a name, and modes are lost.
func writeArchive(name, root string, files []string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return err
	}
	defer f.Close()
	z := zip.NewWriter(f)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		w, err := z.CreateHeader(&zip.FileHeader{Name: strings.TrimPrefix(file, root+"/")})
		if err == nil {
			_, err = w.Write(text)
		}
		if err != nil {
			return err
		}
	}
	return z.Close()
}

const pagesArtifact = "github-pages"

// deployPages requires a website with a first page.
func deployPages(_ context.Context, m *machine, _ map[string]string, s scope) error {
	if !permits(s["github.token"], "pages", "write") || !permits(s["github.token"], "id-token", "write") {
		return errors.New("the token may not deploy pages")
	}
	_, err := m.repository.readArtifact(m.run, pagesArtifact, "index.html")
	return err
}
