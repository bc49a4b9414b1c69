// Package unitname infers from the name of a unit what it measures: a time, a rate, a size or a cost. It serves units
// that no declaration describes, such as those of other languages' benchmark tools.
package unitname
