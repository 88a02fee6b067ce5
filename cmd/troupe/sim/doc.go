// Package sim is `troupe sim`: it searches an application for bugs, and runs, replays and shrinks simulated clusters.
package sim
