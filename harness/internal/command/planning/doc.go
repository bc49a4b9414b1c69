// Package planning is the command phantom plan: it says when a load reaches the measured capacity, or any metric a limit.
//
// The capacity comes from package capacity, and the forecast from package forecast.
package planning
