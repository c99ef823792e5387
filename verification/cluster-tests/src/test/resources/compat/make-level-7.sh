#!/usr/bin/env bash
# Writes level-7.zip, a cluster that has a bit of everything. Release 0.7.0 opens level-6.zip, upgrades it, adds its own
# formats, and is killed. Never regenerate the fixture. WholeClusterTest reads it.
# Usage, after compiling the tests: make-level-7.sh ASHLAR-COMMAND JAR-DIRECTORY
set -euo pipefail
ashlar=$1 jars=$2 port=${PORT:-7420} bin=${JAVA_HOME:+$JAVA_HOME/bin/}
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d /tmp/ashlar-fixture.XXXXXX)
trap '"$ashlar" down --dir "$dir"; rm -rf "$dir"' EXIT
export ASHLAR_CLUSTER=127.0.0.1:$port

run() { "${bin}java" -cp "$here/../../../../target/test-classes:$jars/*" "dev.ashlar.cluster.$1" "$ASHLAR_CLUSTER" "${@:2}"; }
await() {
  for _ in {1..120}; do "$@" && return; sleep 1; done
  echo "Waited in vain for $*" >&2
  return 1
}
bases() { find "$dir/servers" -name 'base-*' -printf '%f\n' | sort -u; }
is_readable() { "$ashlar" cat /journaled >/dev/null; }
has_increments() { find "$dir/masters" -name 'increment.*' | grep -q .; }
# The log of an absorbed snapshot is a stub of three blocks.
has_absorbed() { "$ashlar" ls /.volumes --json | jq -e 'all(.[] | select(.name | test("@[^.]")); .size == 12288)' >/dev/null; }
has_lost_data() { [[ $("$ashlar" health) == *DATA_LOST* ]]; }

unzip -q "$here/level-6.zip" -d "$dir"
"$ashlar" up --dir "$dir" --port "$port" --masters 1 --servers 3 --policy rs-2-1 --http off --detach
await is_readable
"$ashlar" mv /journaled /journaled-before
"$ashlar" metadata backup # waits for the archive
first_bases=$(bases)
"$ashlar" upgrade

run FixtureVolumes family
await has_absorbed
"$ashlar" replicate --volume vm --as copy --to "$ASHLAR_CLUSTER"
"$ashlar" snapshot create /a@first
"$ashlar" quota set /a --bytes 1g
"$ashlar" replicate /a --as /replica --to "$ASHLAR_CLUSTER"

# Both copies of one slice are spoilt.
{ head -c 100000 /dev/zero; printf DOOMED; head -c 99994 /dev/zero; } >"$dir/lost"
"$ashlar" put --policy mirror-2 "$dir/lost" /lost
grep -HobUa DOOMED "$dir"/servers/*/*/log/*.seg | while IFS=: read -r file offset _; do
  printf spoilt | dd of="$file" bs=1 seek="$offset" conv=notrunc status=none
done
"$ashlar" fsck --verify || true
await has_lost_data
"$ashlar" repair --accept-loss

run FixtureIncrements
await has_increments
await has_absorbed
run FixtureJournal
"$ashlar" metadata backup
for file in "$dir"/pids/*; do kill -9 "$(cat "$file")"; done
if [ -z "$first_bases" ] || [ "$(bases)" != "$first_bases" ]; then
  echo "The archive does not span the upgrade" >&2
  exit 1
fi
"${bin}jar" --create --no-manifest --file "$here/level-7.zip" -C "$dir" masters -C "$dir" servers
