#!/usr/bin/env bash
# Runs every fuzz target of the repository for the time given (default 10s) each. Each has one worker, and FUZZ_JOBS targets run at
# the same time (default: one per processor). A failing input is written to the testdata of its package, as by `go test -fuzz`.
set -euo pipefail
cd "$(dirname "$0")/../.."
time=${1:-10s}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
corpus=$(go env GOCACHE)/fuzz/$(go list -m)
export time work corpus

# fuzz DIR TARGET prints the last progress line of a target that passes, and all output of one that fails.
fuzz() {
  local output=$work/$1/$2.log
  # Until Go 1.27, fuzzing can fail for no other reason than that its time is over: https://go.dev/issue/75804.
  if (cd "$1" && "$work/$1/test" -test.run '^$' -test.fuzz "^$2\$" -test.fuzztime "$time" -test.fuzzminimizetime 100x -test.parallel 1 \
    -test.fuzzcachedir "$corpus/$1" >"$output" 2>&1) ||
    { grep -q '^    context deadline exceeded$' "$output" && ! grep -q 'Failing input written' "$output"; }; then
    echo "ok   $1 $2 $(sed -n 's/^fuzz: //p' "$output" | tail -1)"
  else
    printf 'FAIL %s %s\n%s\n' "$1" "$2" "$(cat "$output")"
    return 1
  fi
}
export -f fuzz

grep -ro --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' . | sed 's|^\./\(.*\)/[^/]*:func |\1 |' | sort >"$work/targets"
cut -d' ' -f1 "$work/targets" | uniq | while read -r dir; do
  echo "build $dir"
  go test -c -fuzz . -vet=off -ldflags='-s -w' -o "$work/$dir/test" "./$dir"
done
xargs -P "${FUZZ_JOBS:-$(getconf _NPROCESSORS_ONLN)}" -n 2 bash -c 'fuzz "$@"' fuzz <"$work/targets"
