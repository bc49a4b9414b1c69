package main

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A call is a command line of a stand-in.
type call struct {
	dir   string // of the repository
	words []string
	flags map[string]string // the fields of gh api are among them, without hyphens
	match []string          // the groups of the command's pattern
}

// parseCall splits arguments into words and flags. valued are the flags with a value, and switches those without.
func parseCall(args []string, valued, switches string) (*call, error) {
	c := &call{dir: os.Getenv(directoryVariable), flags: map[string]string{}}
	for i := 0; i < len(args); i++ {
		name, value, _ := strings.Cut(args[i], "=")
		switch {
		case !strings.HasPrefix(name, "-"):
			c.words = append(c.words, args[i])
		case slices.Contains(strings.Fields(switches), name):
			c.flags[name] = value
		case !slices.Contains(strings.Fields(valued), args[i]) || i+1 == len(args):
			return nil, fmt.Errorf("the rehearsal does not know %s", args[i])
		case name == "-f" || name == "-F":
			i++
			field, value, _ := strings.Cut(args[i], "=")
			c.flags[field] = value
		default:
			i++
			c.flags[name] = args[i]
		}
	}
	return c, nil
}

// A command is a subcommand of gh, or a route of the API.
type command struct {
	pattern           string
	permission, level string
	run               func(g *github, c *call) error
}

const route = "repos/" + repositoryName

var commands = []command{
	{`run download (\d+)`, "actions", "read", downloadArtifact},
	{`workflow enable (\S+)`, "actions", "write", func(_ *github, c *call) error {
		return c.inRemote("cat-file", "-e", "main:"+workflowDirectory+"/"+c.match[1])
	}},
	{`issue list`, "issues", "read", func(g *github, c *call) error {
		return c.print(append([]*issue{}, slices.DeleteFunc(slices.Clone(g.Issues), func(i *issue) bool { return i.Closed })...))
	}},
	{`issue create`, "issues", "write", func(g *github, c *call) error {
		g.Issues = append(g.Issues, &issue{Number: len(g.Pulls) + len(g.Issues) + 1, Title: c.flags["--title"], Body: c.flags["--body"]})
		return nil
	}},
	{`issue view (\d+)`, "issues", "read", func(g *github, c *call) error { return g.withIssue(c, func(i *issue) error { return c.print(i) }) }},
	{`issue (edit|comment|close) (\d+)`, "issues", "write", changeIssue},
	{`release (view) (\S+)`, "contents", "read", useRelease},
	{`release create (\S+)`, "contents", "write", createRelease},
	{`release (edit|upload) (\S+).*`, "contents", "write", useRelease},
	{`api GET ` + route + `/pulls`, "pull-requests", "read", func(g *github, c *call) error {
		return c.print(append([]pull{}, slices.DeleteFunc(slices.Clone(g.Pulls), func(p pull) bool { return p.Head.Label != c.flags["head"] })...))
	}},
	{`api GET ` + route + `/actions/runs/(\d+)/artifacts`, "actions", "read", listArtifacts},
	{`api GET ` + route + `/actions/artifacts/(\d+)-(\S+)/zip`, "actions", "read", func(_ *github, c *call) error {
		text, err := os.ReadFile(artifactFile(c.dir, c.match[1], c.match[2]))
		if err == nil {
			_, err = os.Stdout.Write(text)
		}
		return err
	}},
	{`api GET ` + route + `/issues/(\d+)/comments`, "pull-requests", "read", func(g *github, c *call) error {
		return c.print(append([]*comment{}, slices.DeleteFunc(slices.Clone(g.Comments), func(m *comment) bool { return m.On != c.number() })...))
	}},
	{`api POST ` + route + `/issues/(\d+)/comments`, "pull-requests", "write", func(g *github, c *call) error {
		g.addComment(c.number(), c.flags["body"])
		return nil
	}},
	{`api PATCH ` + route + `/issues/comments/(\d+)`, "pull-requests", "write", func(g *github, c *call) error {
		if c.number() > len(g.Comments) {
			return errNotFound
		}
		g.Comments[c.number()-1].Body = c.flags["body"]
		return nil
	}},
}

var errNotFound = errors.New("not found (HTTP 404)")

// gh stands in for GitHub's command.
func gh(args []string) error {
	c, err := parseCall(args, "--name --dir --state --search --json --jq --title --body --comment --notes-file --method -f -F",
		"--draft --verify-tag --generate-notes --clobber --paginate --silent")
	if err != nil {
		return err
	}
	if err := c.completeRequest(); err != nil {
		return err
	}
	line := strings.Join(c.words, " ")
	for _, command := range commands {
		if c.match = regexp.MustCompile("^" + command.pattern + "$").FindStringSubmatch(line); c.match == nil {
			continue
		}
		if !permits(os.Getenv("GH_TOKEN"), command.permission, command.level) {
			return fmt.Errorf("%s needs a GH_TOKEN with %s: %s (HTTP 403)", line, command.permission, command.level)
		}
		return changeGitHub(c.dir, func(g *github) error { return command.run(g, c) })
	}
	return fmt.Errorf("the rehearsal does not know gh %s", line)
}

// completeRequest adds the method to the words of gh api, and reads a body from its file. It refuses what GitHub would.
func (c *call) completeRequest() error {
	if file, ok := strings.CutPrefix(c.flags["body"], "@"); ok {
		text, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		c.flags["body"] = string(text)
	}
	if utf8.RuneCountInString(c.flags["body"]+c.flags["--body"]+c.flags["--comment"]) > maxBody {
		return errors.New("the body is too long (HTTP 422)")
	}
	if len(c.words) == 0 || c.words[0] != "api" {
		if os.Getenv("GH_REPO") == "" && exec.Command("git", "remote", "get-url", "origin").Run() != nil {
			return errors.New("there is neither a checkout nor GH_REPO")
		}
		return nil
	}
	method := "GET"
	if given, ok := c.flags["--method"]; ok {
		method = given
	} else if _, ok := c.flags["body"]; ok {
		method = "POST"
	}
	c.words = slices.Insert(c.words, 1, method)
	return nil
}

// number returns the last group of the pattern, which has digits.
func (c *call) number() int {
	n, _ := strconv.Atoi(c.match[len(c.match)-1])
	return n
}

// print prints a response as JSON, or what --jq selects of it.
func (c *call) print(response any) error {
	text, err := json.Marshal(response)
	if err != nil {
		return err
	}
	filter, ok := c.flags["--jq"]
	if !ok {
		filter = "."
	}
	jq := exec.Command("jq", "-r", filter)
	jq.Stdin, jq.Stdout, jq.Stderr = bytes.NewReader(text), os.Stdout, os.Stderr
	return jq.Run()
}

// inRemote runs git in the remote.
func (c *call) inRemote(args ...string) error {
	if out, err := exec.Command("git", append([]string{"--git-dir", filepath.Join(c.dir, remoteName)}, args...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", errNotFound, out)
	}
	return nil
}

func (g *github) withIssue(c *call, use func(*issue) error) error {
	if i := slices.IndexFunc(g.Issues, func(i *issue) bool { return i.Number == c.number() }); i >= 0 {
		return use(g.Issues[i])
	}
	return errNotFound
}

func changeIssue(g *github, c *call) error {
	return g.withIssue(c, func(i *issue) error {
		switch c.match[1] {
		case "edit":
			i.Body = c.flags["--body"]
		case "comment":
			g.addComment(i.Number, c.flags["--body"])
		case "close":
			g.addComment(i.Number, c.flags["--comment"])
			i.Closed = true
		}
		return nil
	})
}

func createRelease(g *github, c *call) error {
	_, draft := c.flags["--draft"]
	g.Releases = append(g.Releases, &release{Tag: c.match[1], Draft: draft})
	return c.inRemote("rev-parse", "--verify", "refs/tags/"+c.match[1])
}

// useRelease shows or changes a release. A published one is immutable.
func useRelease(g *github, c *call) error {
	i := slices.IndexFunc(g.Releases, func(r *release) bool { return r.Tag == c.match[2] })
	if i < 0 {
		return errNotFound
	}
	r := g.Releases[i]
	switch {
	case c.match[1] == "view":
		return c.print(r)
	case c.match[1] == "upload" && !r.Draft:
		return errors.New("the release is immutable (HTTP 422)")
	}
	for _, file := range c.words[3:] {
		if _, err := os.Stat(file); err != nil {
			return err
		}
		r.Assets = append(r.Assets, filepath.Base(file))
	}
	r.Draft = r.Draft && c.flags["--draft"] != "false"
	if file, ok := c.flags["--notes-file"]; ok {
		text, err := os.ReadFile(file)
		r.Body = string(text)
		return err
	}
	return nil
}

func listArtifacts(_ *github, c *call) error {
	found := []map[string]string{}
	if _, err := os.Stat(artifactFile(c.dir, c.match[1], c.flags["name"])); err == nil {
		found = append(found, map[string]string{"id": c.match[1] + "-" + c.flags["name"]})
	}
	return c.print(map[string][]map[string]string{"artifacts": found})
}

// downloadArtifact unpacks an artifact. Benchmark results get the CPU model of their run: hosted runners change theirs.
func downloadArtifact(_ *github, c *call) error {
	z, err := zip.OpenReader(artifactFile(c.dir, c.match[1], c.flags["--name"]))
	if err != nil {
		return err
	}
	defer z.Close()
	if err := os.CopyFS(c.flags["--dir"], z); err != nil {
		return err
	}
	results := filepath.Join(c.flags["--dir"], "results.txt")
	text, err := os.ReadFile(results)
	if err != nil {
		return nil // most artifacts have none
	}
	return os.WriteFile(results, regexp.MustCompile(`(?m)^cpu: .*`).ReplaceAll(text, []byte("cpu: model "+c.match[1])), 0o666)
}
