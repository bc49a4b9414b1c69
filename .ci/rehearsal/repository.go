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
	"regexp"
	"slices"
	"strings"
)

// A repository stands in for that on GitHub. Its main branch has the working tree, shortened for a rehearsal.
type repository struct {
	dir       string // temporary, with the remote, the author's clone, the runner and the state of GitHub
	logs      string
	workflows []*workflow
	target    target
	user      user
	env       []string // of all jobs
	main      string   // the commit of that branch
	runs      int
	ran       map[string]bool // whether each Linux job has run at least once, by workflow/job
}

const remoteName = "remote.git"

func (r *repository) remote() string { return filepath.Join(r.dir, remoteName) }

// clone returns the directory in which scenarios commit.
func (r *repository) clone() string { return filepath.Join(r.dir, "author") }

// newRepository creates the repository for a target. If it returns one, the caller removes it, also after an error.
func newRepository(ctx context.Context, workflows []*workflow, to target) (*repository, error) {
	here, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	r := &repository{workflows: workflows, target: to, ran: map[string]bool{}, logs: filepath.Join(here, "_artifacts", "rehearse", to.workflow.file)}
	if r.dir, err = os.MkdirTemp("", "rehearsal"); err != nil {
		return nil, err
	}
	var sharesCaches bool
	r.user, sharesCaches = newUser(r.dir)
	if err := errors.Join(os.RemoveAll(r.logs), os.MkdirAll(r.logs, 0o777), r.setEnvironment(ctx, sharesCaches)); err != nil {
		return r, err
	}
	_, err = r.shell(ctx, `
		git init -q --bare --initial-branch=main "$REMOTE"
		git clone -q --shared --no-checkout "$1" .
		# Another user may not be able to read the objects of this repository.
		if [ "$2" = true ]; then cp .git/objects/info/alternates "$REMOTE/objects/info/"; fi
		git remote set-url origin "$REMOTE"
		git checkout -q -B main "$(git -C "$1" rev-parse HEAD)"
		git ls-files -z | xargs -0 rm -f
		git -C "$1" ls-files -z --cached --others --exclude-standard | tar -C "$1" --null --ignore-failed-read --warning=no-failed-read -T - -c | tar -x
		.ci/rehearsal/shorten "$3"`, here, fmt.Sprint(sharesCaches), to.workflow.file)
	if err == nil {
		err = r.push(ctx, "The working tree")
	}
	return r, err
}

// foreign matches the variables that jobs do not inherit: those of a surrounding job, of git and of the harness, and credentials.
var foreign = regexp.MustCompile(`^(GITHUB_|GH_|GIT_|RUNNER_|PG|XDG_|BUDGET_|PHANTOM_[^C]|PHANTOM_COUNT|PHANTOMDB_)`)

// setEnvironment sets the variables of jobs, and puts the stand-ins on their path.
func (r *repository) setEnvironment(ctx context.Context, sharesCaches bool) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	program, err := os.ReadFile(self)
	bin := filepath.Join(r.dir, "bin")
	temporary := filepath.Join(r.dir, "tmp") // removed with the repository, also if a job is killed
	err = errors.Join(err, os.Mkdir(temporary, 0o777), os.Mkdir(bin, 0o777), os.Mkdir(r.clone(), 0o777), os.WriteFile(filepath.Join(bin, "rehearsal"), program, 0o777))
	for name := range standIns {
		err = errors.Join(err, os.Symlink("rehearsal", filepath.Join(bin, name)))
	}
	r.env = append(slices.DeleteFunc(os.Environ(), foreign.MatchString), directoryVariable+"="+r.dir, "TMPDIR="+temporary, "PATH="+bin+":"+os.Getenv("PATH"))
	// Jobs have another home directory, below which Go would look for all of these.
	names := []string{"GOPROXY", "GOSUMDB", "GONOSUMDB", "GOPRIVATE"}
	cache := filepath.Join(r.dir, "cache")
	if sharesCaches {
		names = append(names, "GOCACHE", "GOMODCACHE", "GOENV")
		cache, _ = os.UserCacheDir() // go env fails without it
	} else {
		r.env = append(r.env, "GOCACHE="+cache+"/go-build", "GOMODCACHE="+cache+"/mod")
	}
	values, failure := exec.CommandContext(ctx, "go", append([]string{"env"}, names...)...).Output()
	if err := errors.Join(err, failure); err != nil {
		return err
	}
	for i, value := range strings.Split(string(values), "\n")[:len(names)] {
		r.env = append(r.env, names[i]+"="+value)
	}
	r.env = append(r.env, "XDG_CACHE_HOME="+cache)
	return nil
}

// shell runs a script in the author's clone, and returns its output.
func (r *repository) shell(ctx context.Context, script string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-euo", "pipefail", "-c", script, "author"}, args...)...)
	var errs strings.Builder
	cmd.Dir, cmd.Stderr = r.clone(), &errs
	config := filepath.Join(r.dir, "gitconfig")
	if err := os.WriteFile(config, []byte("[user]\nname = Rehearsal\nemail = rehearsal@example.com\n[safe]\ndirectory = *\n[gc]\nauto = 0\n"), 0o666); err != nil {
		return "", err
	}
	cmd.Env = append(slices.Clone(r.env), "REMOTE="+r.remote(), "GIT_CONFIG_GLOBAL="+config)
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.TrimSpace(script), err, errs.String())
	}
	return strings.TrimSpace(string(out)), nil
}

// commit commits all changes in the author's clone, and returns the commit.
func (r *repository) commit(ctx context.Context, subject string) (string, error) {
	return r.shell(ctx, `git add --all && git commit -q --allow-empty -m "$1" && git rev-parse HEAD`, subject)
}

// push commits all changes to the main branch.
func (r *repository) push(ctx context.Context, subject string) (err error) {
	if r.main, err = r.commit(ctx, subject); err == nil {
		_, err = r.shell(ctx, `git push -q origin HEAD:main`)
	}
	return err
}

// readArtifact returns a file of a run's artifact.
func (r *repository) readArtifact(x *run, name, file string) ([]byte, error) {
	z, err := zip.OpenReader(artifactFile(r.dir, fmt.Sprint(x.id), name))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	return fs.ReadFile(z, file)
}

// remove deletes the repository. It keeps the state of GitHub beside the logs.
func (r *repository) remove() error {
	if text, err := os.ReadFile(filepath.Join(r.dir, "github.json")); err == nil {
		_ = os.WriteFile(filepath.Join(r.logs, "github.json"), text, 0o666)
	}
	return os.RemoveAll(r.dir)
}
