#!/usr/bin/env bash
# Follows docs/operate/backup.md: a cluster archives to S3 through a faulty proxy, loses all disks under load, and is
# restored. run.sh starts this in new namespaces.
set -euo pipefail
here=$(dirname "$0") work=$1 checkout=$2
. "$here/machines.sh"
. "$here/steps.sh"

spaces="default team-a team-b"

at_home() { admin "cd; $*"; }
has_all_files() { at_home "grep ^/ $1 | sort | cmp - files.tsv"; }

start_s3() {
  local bin=$checkout/specs/RecoverKV.Chaos/bin/Release/net10.0 machine
  dotnet "$bin/recoverkv.dll" certs "$work/s3" --node s3@s3.example.com
  ip link set lo up
  ip address add 10.0.0.9/24 dev lan
  sleep infinity | TMPDIR=$work dotnet "$bin/recoverkv-chaos.dll" s3 10.0.0.9:443 "$work/credentials" \
    --certificate "$work/s3/s3.pem" > "$work/s3.log" 2>&1 &
  for machine in 100 1 2 3 4; do
    on $machine "echo 10.0.0.9 s3.example.com >> /etc/hosts
      cat $work/s3/authority.pem >> /etc/ssl/certs/ca-certificates.crt"
  done
  wait_for test -s "$work/credentials"
}

start_pool() {
  admin "$(commands "Start three nodes" | grep apt-get)"
  at_home "cp $work/credentials .; $(commands "Set up" backup 1)"
  admin "$(commands "Start three nodes" | grep -E '^(scp|ssh) ')"
  wait_for alive 3
  add_spare_with_spaces 4 '*.deb'
  at_home "find /usr -type f -printf '%p\t%s %u %T+\n' | grep -E '^[[:alnum:][:blank:]/._+:@-]+$' | sort > files.tsv"
  for space in $spaces; do at_home recoverkv load files.tsv --space $space; done
}

drill() {
  # The delay that the page states.
  sleep 5
  at_home "$(commands "Restore drill" backup | sed "s/in default team-a;/in $spaces;/")"
  for space in $spaces; do has_all_files drill-$space.tsv; done
}

lose_disks() {
  local machine
  at_home "python3 $here/writers.py write" &
  sleep 60
  for machine in 1 2 3 4; do on $machine rm /run/recoverkv.active; done
  kill -9 $(for machine in 1 2 3 4; do on $machine cat /run/recoverkv.pid; done)
  wait $!
  for machine in 1 2 3 4; do on $machine 'flock /run/recoverkv.lock find /var/lib/recoverkv -mindepth 1 -delete'; done
}

restore() {
  at_home "$(commands "Restore drill" backup 1; commands "Restore a lost cluster" backup 1)" \
    --spares node4@10.0.0.4:4051 | grep '^team-a: '
  at_home "$(commands "Restore a lost cluster" backup 2 | sed 's/in 1 2 3;/in 1 2 3 4;/')"
  wait_for alive 3
  for space in $spaces; do
    at_home recoverkv dump restored-$space.tsv --space $space --timeout 60
    has_all_files restored-$space.tsv
  done
  admin recoverkv space show team-a --json | grep '"quotaBytes":268435456'
  for space in team-a team-b; do admin recoverkv space show $space | grep node4; done
  at_home "python3 $here/writers.py compare restored-default.tsv" > "$work/figures"
  admin recoverkv auth status --json | grep '"enabled":true'
  archives() { admin recoverkv status | grep 'restorable to'; }
  wait_for archives
  if grep EndpointError "$work"/machines/*/var/log/recoverkv.log; then return 1; fi
}

start_network
for machine in 100 1 2 3 4; do start_machine $machine; done
check "S3 serves through the proxy" start_s3
check "three members and a spare made by init load a listing of files into each key space" start_pool
check "the drill reads all of it from a copy" drill
check "all nodes are killed under load, and their disks deleted" lose_disks
check "the restored cluster has the listing and every write older than 5 s, and archives again" restore
cat "$work/figures"
