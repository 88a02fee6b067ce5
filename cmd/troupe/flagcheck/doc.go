// Package flagcheck makes every command reject the values that pflag would drop or misread: a flag that is given twice, an empty name, a
// URL for a path. It also reads numbers with leading zeros as decimal. The checks wrap the finished tree of commands, so that no command
// can forget them.
package flagcheck
