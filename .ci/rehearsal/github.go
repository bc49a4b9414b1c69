package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// The repository, as workflows see it.
const (
	owner          = "phantomdb"
	repositoryName = owner + "/phantomdb"
	mainBranch     = "refs/heads/main"
	bot            = "github-actions[bot]"
)

// directoryVariable tells the stand-ins the directory of the repository.
const directoryVariable = "REHEARSAL"

// A github is what GitHub stores besides git. The stand-ins change it, and scenarios check it. Its JSON has the names of GitHub's API.
type github struct {
	Pulls    []pull
	Issues   []*issue
	Comments []*comment
	Releases []*release
	Images   []image
}

type pull struct {
	Number int `json:"number"`
	Head   struct {
		Label  string `json:"label"`
		Commit string `json:"sha"`
	} `json:"head"`
}

type issue struct {
	Number int    `json:"number"`
	Title  string `json:"title"`
	Body   string `json:"body"`
	Closed bool   `json:"closed"`
}

// A comment is on an issue or a pull request.
type comment struct {
	ID   int    `json:"id"`
	On   int    `json:"on"`
	Body string `json:"body"`
	User struct {
		Login string `json:"login"`
	} `json:"user"`
}

type release struct {
	Tag    string   `json:"tagName"`
	Body   string   `json:"body"`
	Draft  bool     `json:"isDraft"`
	Assets []string `json:"assets"`
}

type image struct{ Name, Platforms string }

// maxBody is the number of characters in an issue or a comment.
const maxBody = 65536

// readGitHub reads the state in the directory of a repository.
func readGitHub(dir string) (*github, error) {
	g := new(github)
	text, err := os.ReadFile(filepath.Join(dir, "github.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return g, nil
	}
	if err != nil {
		return nil, err
	}
	return g, json.Unmarshal(text, g)
}

// changeGitHub stores the state after a change, unless that fails. Jobs and their steps run one at a time, so it needs no lock.
func changeGitHub(dir string, change func(*github) error) error {
	g, err := readGitHub(dir)
	if err == nil {
		err = change(g)
	}
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(g, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "github.json"), text, 0o666)
}

// addComment adds a comment of the workflows' user.
func (g *github) addComment(on int, body string) {
	c := &comment{ID: len(g.Comments) + 1, On: on, Body: body}
	c.User.Login = bot
	g.Comments = append(g.Comments, c)
}

// artifactFile returns the zip file of an artifact.
func artifactFile(dir, run, name string) string {
	return filepath.Join(dir, "artifacts", run, name+".zip")
}

// tokenFor returns a token that lists its permissions.
func tokenFor(permissions map[string]string) string {
	token := "rehearsal"
	for _, name := range slices.Sorted(maps.Keys(permissions)) {
		token += "," + name + ":" + permissions[name]
	}
	return token
}

// permits reports whether a token has a permission, at the level read or write.
func permits(token, permission, level string) bool {
	granted := strings.Split(token, ",")
	return slices.Contains(granted, permission+":"+level) || slices.Contains(granted, permission+":write")
}
