// Package lint checks the repository's own rules: which folder may import which, who may evaluate ACLs, what a core must
// not use, that every package has a comment that states its purpose, how long a file and a function may be, and which words
// names and comments avoid.
//
// Rules that ARCHITECTURE.md states are tested here if a program can check them. Never loosen a rule to let a change
// pass. If the rule itself is wrong, change it in a commit that says why.
package lint
