// Command figures makes tables in Markdown from benchmark text.
//
//	go run ./harness/internal/command/figures TEMPLATES NAME RESULTS
//
// TEMPLATES is a file of package text/template, and NAME one of its definitions. The methods of [source] give the figures. The exit status is
// 1 if a ratio misses its goal, and 2 for bad input.
//
// # The manual
//
// testdata/figures has the results that the manual shows, each as FILE.txt beside its templates FILE.md. A page marks the place:
//
//	<!-- figures FILE NAME -->
//	<!-- end -->
//
// A test fails if the text between the marks differs from that of the template, and rewrites it with -rewrite. Others fail if the results are
// older than the latest release, or if a file of testdata/pictures is not of their run.
package main
