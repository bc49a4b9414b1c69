// Package plural formats a count with its noun.
package plural
