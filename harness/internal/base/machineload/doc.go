// Package machineload measures how much of the machine other programs take, and what a CPU quota withholds. It needs Linux; elsewhere their share is 0.
package machineload
