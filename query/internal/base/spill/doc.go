// Package spill has the temporary files of statements whose rows exceed their memory.
package spill
