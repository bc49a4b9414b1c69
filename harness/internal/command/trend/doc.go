// Package trend is the command trend: it stores the results of many runs, and reports the commits between which they changed.
//
// Package history has the store and the analysis, package report the page, and package histories reads the files of other tools.
package trend
