// Package webpage has the common assets of the project's HTML pages: the stylesheet, the light and dark themes, and
// charts by uPlot.
//
// Charts is a script for a page. It defines the object phantom, whose functions draw lines, legends and tables;
// charts.js describes them. A page is a single file with all assets inlined.
//
// The page of a result is a document.Document, and that package has its own rules. The stylesheet here has those of the pages that change
// while they are open, and those that all pages share.
package webpage
