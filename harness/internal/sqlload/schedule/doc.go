// Package schedule parses the rates and the phases of a load.
//
// Its tests are in package unittests.
package schedule
