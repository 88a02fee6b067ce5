// Package spelling tells what a name that a request does not take was probably meant to be. The protocols reject such a name, or warn
// of it, if ignoring it would change the result. They can't reject all unknown names, as working clients send harmless ones.
package spelling
