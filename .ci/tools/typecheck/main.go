// Command typecheck type-checks packages and their tests for another operating system:
//
//	GOOS=windows CGO_ENABLED=0 typecheck ./...
//
// It reads the sources of all that they import and compiles nothing, which takes a fraction of
// the time of go vet where nothing was compiled for that system before.
package main

import (
	"fmt"
	"os"

	"golang.org/x/tools/go/packages"
)

func main() {
	found, err := packages.Load(&packages.Config{Mode: packages.LoadAllSyntax, Tests: true}, os.Args[1:]...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "typecheck:", err)
		os.Exit(1)
	}
	if len(found) == 0 {
		fmt.Fprintf(os.Stderr, "typecheck: no packages match %q\n", os.Args[1:])
		os.Exit(1)
	}
	if packages.PrintErrors(found) > 0 {
		os.Exit(1)
	}
}
