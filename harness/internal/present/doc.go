// Package present has the forms in which results reach people.
//
//	document       the result of a command, for the terminal, Markdown and HTML
//	finding        a cause, with its evidence and a next step
//	flamegraph     draws profiles
//	latencyseries  latencies as chart data
//	livepage       the page of a running load
//	webpage        the assets of all pages
//	pagetest       opens pages in a browser, for tests
package present
