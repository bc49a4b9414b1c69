// Command typecheck type-checks packages and their tests for another operating system:
//
//	GOOS=windows typecheck ./...
//
// It reads the sources of all that they import and compiles nothing, which takes a fraction of
// the time of go vet where nothing was compiled for that system before.
package main

import (
	"fmt"
	"os"

	"github.com/phantomdb/phantomdb/.ci/tools/sources"
)

func main() {
	if _, err := sources.Load(sources.Options{Dir: ".", Bodies: true}, os.Args[1:]...); err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(1)
	}
}
