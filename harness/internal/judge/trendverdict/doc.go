// Package trendverdict groups the changes of a trend into findings, and derives the outcome and the headline from these. The exit status,
// the text, the JSON, the page and the Markdown all take them from Groups and Of, so none can contradict the rows or another output.
package trendverdict
