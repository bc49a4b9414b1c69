// Package pagetest opens pages in a real browser, for tests.
package pagetest
