// Package links tests cluster links from end to end, with pairs of real clusters (test/cluster) and the real commands `troupe link`. All
// its tests are long ones. Tests that share a pair have links and topics of their own.
//
// TROUPE_FAULT_MINUTES makes TestCopyIsAPrefixThroughFaultsAndReversals and TestReportsOfALinkAreTrue repeat their rounds for that long.
package links
