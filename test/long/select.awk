# Prints a pattern for `go test -run` with the tests of the given files that the default set skips or shortens: those behind the tag e2e,
# and those that use the package long in their own body.
FNR == 1 { e2e = /^\/\/go:build e2e/ }
/^func (Test|Fuzz|Example)/ { name = $2; sub(/\(.*/, "", name) }
name && (e2e || /[^a-zA-Z]long\.[A-Z]/) { names = names "|" name; name = "" }
/^}/ { name = "" }
END { print "^(" substr(names, 2) ")$" }
