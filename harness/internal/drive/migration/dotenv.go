package migration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// dotenvDepth is how far below the working directory files are searched, as for apps/api/prisma/.env.
const dotenvDepth = 3

// dotenvLine matches a variable, with its value in one of the later groups.
const dotenvLine pattern = `^[ \t\x{feff}]*(?:export[ \t]+)?([\w.-]+)[ \t]*[=:][ \t]*(?:"((?:[^"\\]|\\.)*)"|'([^']*)'|(.*?)(?:[ \t]+#.*)?[ \t\r]*$)`

// dotenvTemplate matches the name of a file that people copy, and no tool loads.
const dotenvTemplate pattern = `(?i)[._-](example|sample|template|dist)\b`

// dotenvVariables returns NAME=VALUE for each variable in the files .env* that a tool may load: those above the working directory, in it,
// and below it. It leaves out what it cannot read, as the tool must.
func dotenvVariables() (variables []string) {
	dir, _ := os.Getwd()
	for depth := dotenvDepth; ; depth = 0 {
		variables = append(variables, dotenvBelow(dir, depth)...)
		if dir == filepath.Dir(dir) {
			return variables
		}
		dir = filepath.Dir(dir)
	}
}

func dotenvBelow(dir string, depth int) (variables []string) {
	entries, _ := os.ReadDir(dir)
	hasDotenv := slices.ContainsFunc(entries, func(entry os.DirEntry) bool { return entry.Name() == ".env" })
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		isFallback := entry.Name() == ".env.dist" && !hasDotenv // Symfony loads it
		switch {
		case entry.IsDir() && depth > 0 && !slices.Contains([]string{".git", "node_modules", "vendor"}, entry.Name()):
			variables = append(variables, dotenvBelow(path, depth-1)...)
		case isFallback || (strings.HasPrefix(entry.Name(), ".env") && !dotenvTemplate.matches(entry.Name())):
			if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() { // reading a pipe may wait for ever
				continue
			}
			text, _ := os.ReadFile(path)
			for _, m := range dotenvLine.compiled().FindAllStringSubmatch(string(text), -1) {
				variables = append(variables, m[1]+"="+m[2]+m[3]+m[4])
			}
		}
	}
	return variables
}
