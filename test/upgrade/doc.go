// Package upgrade upgrades the nodes of a cluster one by one from an earlier release while clients work, and rolls them back.
//
// Its tests are long ones. They build the last release from git (program.LastRelease), unless they get another binary:
//
//	make upgrade
//	make upgrade FROM=/path/to/troupe
//
// They hold whether or not the feature level rises with the upgrade.
package upgrade
