// Package clock is the interface through which the program reads the time and sets timers: the machine's clock in
// production, a virtual clock in tests and in the simulator.
//
// No timer fires before its time. A virtual clock moves only when it is advanced, and fires its timers in the order of
// their times, then of their creation. State machines never hold a Clock: they are passed the time with each event.
//
// Work that an idle node repeats more than once a second takes its delay from Period, so that the process wakes once for all of it.
package clock
