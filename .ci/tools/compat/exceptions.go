package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
)

// readExceptions returns the excused messages of each release. versions are the sections that the file may have.
func readExceptions(file string, versions []string) (map[string][]string, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	exceptions, version := map[string][]string{}, ""
	for i, line := range strings.Split(string(text), "\n") {
		line = strings.TrimSpace(line)
		message, _, hasReason := strings.Cut(line, " # ")
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			if version = strings.Trim(line, "[]"); !slices.Contains(versions, version) {
				return nil, fmt.Errorf("%s:%d: %s is not a release: expected one of %v", file, i+1, line, versions)
			}
		case version == "":
			return nil, fmt.Errorf("%s:%d: an exception for no release: expected a line such as [%s] above it", file, i+1, versions[0])
		case !hasReason:
			return nil, fmt.Errorf("%s:%d: %q: expected a message, \" # \" and a reason", file, i+1, line)
		default:
			exceptions[version] = append(exceptions[version], strings.TrimSpace(message))
		}
	}
	return exceptions, nil
}

// excuse removes the exceptions from changes. It returns an error for an exception that matches no change.
func excuse(changes, exceptions []string) ([]string, error) {
	for _, message := range exceptions {
		i := slices.Index(changes, message)
		if i < 0 {
			return nil, fmt.Errorf("%q excuses nothing: remove it", message)
		}
		changes = slices.Delete(changes, i, i+1)
	}
	return changes, nil
}
