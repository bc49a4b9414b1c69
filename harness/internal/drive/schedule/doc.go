// Package schedule parses the rates and the phases of a load.
package schedule
