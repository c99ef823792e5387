#!/usr/bin/env bash
# Writes a cluster directory with one version of Ashlar, kills the cluster and zips the directory.
# Add a fixture for each feature level; never regenerate that of a released version.
# Usage, after compiling the tests: make-fixture.sh ASHLAR-COMMAND JAR-DIRECTORY FEATURE-LEVEL
set -euo pipefail
ashlar=$1 jars=$2 level=$3 port=${PORT:-7420}
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d /tmp/ashlar-fixture.XXXXXX)
trap '"$ashlar" down --dir "$dir"; rm -rf "$dir"' EXIT

"$ashlar" up --dir "$dir" --port "$port" --masters 1 --servers 3 --policy rs-2-1 --detach
"${JAVA_HOME:+$JAVA_HOME/bin/}java" -cp "$here/../../../../target/test-classes:$jars/*" \
  dev.ashlar.cluster.FixtureFiles "127.0.0.1:$port" write "$level"
for file in "$dir"/pids/*; do kill -9 "$(cat "$file")"; done
"${JAVA_HOME:+$JAVA_HOME/bin/}jar" --create --no-manifest --file "$here/level-$level.zip" -C "$dir" masters -C "$dir" servers
