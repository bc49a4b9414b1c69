// Package invariant has the assertions of this layer, which run under the build tags race, seeded and shortcuts. In other builds [Enabled]
// is the constant false, so an assertion that it guards costs nothing.
package invariant
