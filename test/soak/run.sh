#!/usr/bin/env bash
# Runs the tests of table.txt whose names match the regular expression ONLY, at LENGTH percent of their size (default 100). Without ONLY it
# lists them, since all together take days. A failure does not stop the tests after it.
set -euf -o pipefail
cd "$(dirname "$0")/../.."
only=${ONLY:-} length=${LENGTH:-100}
[[ $length =~ ^[1-9][0-9]{0,5}$ ]] || { echo "LENGTH is '$length': give a percentage, such as LENGTH=10" >&2; exit 2; }

# command_of NAME ROW prints the command of a row.
command_of() {
  local row=$2 tags=e2e
  while [[ $row =~ (.*)\{([0-9]+)\}(.*) ]]; do
    row=${BASH_REMATCH[1]}$(((BASH_REMATCH[2] * length + 99) / 100))${BASH_REMATCH[3]}
  done
  [[ $1 != sim-* ]] || tags+=,invariants,synctests
  echo "TROUPE_LONG=1 TROUPE_REQUIRE_TOOLS=1 ${row/.\//go test -v -count=1 -timeout 0 -vet=off -tags $tags ./}"
}

trap "exit 130" INT # go test handles Ctrl-C itself, after which the next test would begin
results="" status=0
while IFS=: read -r name about <&3 && read -r row <&3; do
  if [ -z "$only" ]; then
    printf '%-20s%s\n' "$name" "$about"
  elif [[ $name =~ $only ]]; then
    read -ra command <<<"$(command_of "$name" "$row")"
    printf '\n== %s:%s\n%s\n' "$name" "$about" "${command[*]}"
    began=$SECONDS result=ok
    env "${command[@]}" 3<&- || result=FAIL status=1
    printf -v results '%s%-5s%-20s%6d s\n' "$results" "$result" "$name" $((SECONDS - began))
  fi
done 3< <(grep '^[^#]' test/soak/table.txt)

if [ -z "$only" ]; then
  printf '\nSelect tests with a regular expression, as in: make soak ONLY=^sim- LENGTH=10. ONLY=. runs all.\n'
elif [ -z "$results" ]; then
  echo "no soak test matches '$only': make soak lists them" >&2
  exit 2
else
  printf '\n%s' "$results"
fi
exit "$status"
