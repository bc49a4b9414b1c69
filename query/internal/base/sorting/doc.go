// Package sorting has the sorts of package slices in a form that compiles once.
//
// Go compiles the algorithms of slices again for each element type in each package, about 12 kB of code each time: see
// docs/contributing.md#build-time. These functions sort the positions of the elements with the same algorithms, and then move the
// elements. So they give the same order, also among equal elements. They cost a second call for each comparison, and one allocation
// for more than 128 elements. Code that sorts for each row or request calls slices instead.
//
// Other layers have an equal copy.
package sorting
