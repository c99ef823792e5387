#!/usr/bin/env bash
# Writes a cluster directory with one version of Ashlar, kills the cluster and zips the directory.
# Add a fixture for each feature level; never regenerate that of a released version.
# Usage, after compiling the tests: make-fixture.sh ASHLAR-COMMAND JAR-DIRECTORY FEATURE-LEVEL|4-mount|4-snapshots|4-s3|5-s3|6-volumes|6-masters|8-volumes
# For 4-s3 and 5-s3, the directory must also have the jars of the AWS SDK.
set -euo pipefail
ashlar=$1 jars=$2 level=$3 port=${PORT:-7420}
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d /tmp/ashlar-fixture.XXXXXX)
trap '"$ashlar" down --dir "$dir"; rm -rf "$dir"' EXIT

masters=1 extra=()
if [ "$level" = 6-masters ]; then masters=3 extra=(-C "$dir" backup); fi
up() { "$ashlar" up --dir "$dir" --port "$port" --masters $masters --servers 3 --policy rs-2-1 --detach "$@"; }
run() {
  "${JAVA_HOME:+$JAVA_HOME/bin/}java" -cp "$here/../../../../target/test-classes:$jars/*" \
    "dev.ashlar.cluster.$1" "127.0.0.1:$port" "${@:2}"
}

if [[ $level != *-* ]] && [ "$level" -ge 3 ]; then
  # Revoking needs credentials, but the fixture must hold none: they would expire.
  up --secure
  "$ashlar" security revoke stolen --yes --cluster "127.0.0.1:$port" --credentials "$dir/credentials/admin"
  "$ashlar" down --dir "$dir"
  find "$dir" -mindepth 1 -maxdepth 1 ! -name masters ! -name servers -exec rm -r {} +
fi
up
if [ "$level" = 4-mount ]; then
  run FixtureMount
elif [ "$level" = 4-snapshots ]; then
  run FixtureSnapshots
elif [ "$level" = 4-s3 ]; then
  run FixtureObjects
elif [ "$level" = 5-s3 ]; then
  run FixtureVersions
elif [ "$level" = 6-volumes ]; then
  run FixtureVolumes family
  run FixtureVolumes large
  "$ashlar" replicate --volume vm --as copy --to "127.0.0.1:$port" --cluster "127.0.0.1:$port"
elif [ "$level" = 8-volumes ]; then
  run FixtureVolumes family
  run FixtureRows
  # Only limited credentials get grants. They stay out of the zip.
  "$ashlar" down --dir "$dir"
  up --secure
  "$ashlar" security issue "$dir/ca" --role client --name guest --volume clone --out "$dir/guest"
  "$ashlar" volume export clone "$dir/clone.img" --cluster "127.0.0.1:$port" --credentials "$dir/guest"
elif [ "$level" = 6-masters ]; then
  run FixtureFiles write 6
  "$ashlar" metadata backup "$dir/backup" --cluster "127.0.0.1:$port"
else
  run FixtureFiles write "$level"
  if [ "$level" -ge 3 ]; then run FixtureJournal; fi
fi
for file in "$dir"/pids/*; do kill -9 "$(cat "$file")"; done
"${JAVA_HOME:+$JAVA_HOME/bin/}jar" --create --no-manifest --file "$here/level-$level.zip" -C "$dir" masters -C "$dir" servers "${extra[@]}"
