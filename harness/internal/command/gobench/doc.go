// Package gobench lists the commands that run Go benchmarks and judge their results. The programs phantom and benchgate have them.
//
// None of them imports a layer of the database, so that benchgate can be installed in seconds and without a C compiler.
package gobench
