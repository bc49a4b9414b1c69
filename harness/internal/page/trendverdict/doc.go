// Package trendverdict derives the outcome and the headline of a trend from its rows. The exit status, the text, the JSON, the page and the
// Markdown all take them from Of, so none can contradict the rows or another output.
//
// Its tests are in package unittests.
package trendverdict
