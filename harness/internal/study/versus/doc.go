// Package versus runs the same load on several servers in alternating rounds, and compares those that give the same guarantees.
package versus
