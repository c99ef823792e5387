#!/usr/bin/env bash
# Writes level-6-first-site.zip and level-6-second-site.zip with release 0.6.0 (commit 1262d60c), which stores the roles
# of a replication only in the holds of its rounds. Never regenerate the fixtures. SiteMigrationTest reads them.
#   /data      is copied to the second site, by a job with options
#   /promoted  was promoted at the second site, and changed there
#   /returned  has failed over and back, so the second site has the copy again
# Usage: make-level-6-sites.sh ASHLAR-COMMAND
set -euo pipefail
ashlar=$1 port=${PORT:-7420}
here=$(cd "$(dirname "$0")" && pwd)
dir=$(mktemp -d /tmp/ashlar-fixture.XXXXXX)
trap 'jobs -p | xargs -r kill; for site in first second; do "$ashlar" down --dir "$dir/$site"; done; rm -rf "$dir"' EXIT
declare -A address=([first]=127.0.0.1:$port [second]=127.0.0.1:$((port + 100)))
options=(--keep 3 --retain 5d --lock 1h)

at() { "$ashlar" "${@:2}" --cluster "${address[$1]}"; }
# put SITE PATH BYTES: the file repeats its own path, one on each line.
put() {
  head -c "$3" <(yes "$2") >"$dir/local"
  at "$1" put "$dir/local" "$2"
}

for site in first second; do
  "$ashlar" up --dir "$dir/$site" --port "${address[$site]#*:}" --masters 1 --servers 1 --policy mirror-1 --http off --detach
done
for name in /data /promoted /returned; do
  at first mkdir $name
  put first $name/large 1048576
  at first replicate $name --to "${address[second]}" "${options[@]}"
done

# Only a running service stores an interval.
put first /data/small 4096
"$ashlar" replicate /data --to "${address[second]}" --every 1h --cluster "${address[first]}" >"$dir/job.log" 2>&1 &
until grep -q Replicated "$dir/job.log"; do kill -0 $!; sleep 1; done
kill $!
wait $! || true

for name in /promoted /returned; do
  at second promote $name
  put second $name/small 4096
done
at second replicate /returned --to "${address[first]}" --force
at first promote /returned
at first replicate /returned --to "${address[second]}"

for site in first second; do
  for file in "$dir/$site"/pids/*; do kill -9 "$(cat "$file")"; done
  "${JAVA_HOME:+$JAVA_HOME/bin/}jar" --create --no-manifest --file "$here/level-6-$site-site.zip" -C "$dir/$site" masters -C "$dir/$site" servers
done
