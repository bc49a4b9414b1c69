// Command phantom runs the benchmarks of PhantomDB, judges their results, and runs
// nodes of a database.
//
//	go tool phantom validate             # the five suites, judged by the eleven baselines
//	go tool phantom run                  # the quick suite, with progress and a table
//	go tool phantom check results.txt    # against levels, bands and scaling
//	go tool phantom compare old.txt new.txt # compare the results of two versions
//	go tool phantom report results.txt   # an HTML page, a summary or JSON
//	go tool phantom trend show           # what changed over many commits
//	go tool phantom gate                 # did the change make anything slower
//	go tool phantom bisect GOOD BAD      # which commits made it slower
//	go tool phantom plan capacity.txt    # headroom, and nodes for another load
//	go tool phantom bands results.txt    # counter bands from 20 runs and more
//	go tool phantom serve --data DIR     # a node of a database
//	go tool phantom sql                  # a shell for it
//	go tool phantom probe ADDRESS...     # monitor a running database
//	go tool phantom version              # version, commit and storage formats
//	go tool phantom check -h             # what a subcommand does, with examples
//
// Standard output carries the result and nothing else, so that it can be piped;
// with --json it is one JSON value. Progress and remarks go to standard error.
//
// # Exit status
//
//	0  done; for check: all applicable expectations are met
//	1  an expectation is missed, a benchmark regressed, or go test failed
//	2  bad input: arguments, or invalid files
//	3  data for a verdict is missing or within noise
//	4  of trend show: a regression without an annotation
//	130  interrupted
//
// Any other status is that of go test, passed on.
//
// # Structure
//
// A subcommand is a file with a function that takes a console and arguments and
// returns the exit status; only main touches the process, so tests can call the functions.
package main
