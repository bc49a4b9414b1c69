// Package repocheck has only tests, which check the repository and not the product. They run in the module's root directory.
//
//	layers         the order of the packages, their doc.go and their TestMain
//	docs           the manual's links, index and examples
//	readme*        the README's order, and its commands
//	ci*            the scripts of .ci
//	workflows      the GitHub Actions jobs
//	release_notes  the notes of a release
//	modes          the number and the length of the benchmarks in each mode
//	files          that no built program is committed
package repocheck
