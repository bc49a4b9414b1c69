//go:build !grown

package main

const grown = false
