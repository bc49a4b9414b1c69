// Package parallel runs calls at the same time. Unlike errgroup it keeps all their errors.
package parallel
