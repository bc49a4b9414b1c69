package webpage

import (
	_ "embed" // the assets
	"html/template"
)

var (
	//go:embed style.css
	style string
	//go:embed charts.js
	charts string
	//go:embed timeline.js
	timeline string
	// uPlot 1.6.32 as its package in the npm registry has it (dist/), with its
	// licence (MIT) beside it and in every page.
	//go:embed uplot/uPlot.iife.min.js
	uplot string
	//go:embed uplot/uPlot.min.css
	uplotStyle string
	//go:embed uplot/LICENSE
	uplotLicense string
)

// Style returns the stylesheet of all pages.
func Style() template.CSS { return template.CSS(style) }

// ChartStyle returns the stylesheet of charts, which precedes that of the page.
func ChartStyle() template.CSS { return template.CSS(uplotStyle) }

// Charts returns the script for a page with charts.
func Charts() template.JS {
	return template.JS("/*\nuPlot 1.6.32\n\n" + uplotLicense + "*/" + uplot + "\n" + charts + timeline)
}

// Script returns the script for a page without charts. It has the themes.
func Script() template.JS { return template.JS(charts) }
