#!/usr/bin/env bash
# Follows docs/operate/deploy.md on guests with systemd, through real SSH. run.sh starts this.
set -euo pipefail
checkout=$root patience=600
. "$root/specs/deploy/steps.sh"
. "$here/guests.sh"
cd "$work"
ln -s "$packages" artifacts
new=$(basename artifacts/*_amd64.deb) old=$(basename "$cache"/release_0_7_0/*.deb)

# The administrator is root already.
admin() { bash -eo pipefail -c "sudo() { \"\$@\"; }; $*"; }
kv() { recoverkv "$@" --timeout 120; }
pid_of() { on "$1" systemctl show -P MainPID recoverkv; }
serves() { wait_for eval "sleep 3; recoverkv status node$1"; }
files_of() { on "$1" 'find /var/lib/recoverkv /etc/recoverkv -type f -exec cksum {} + | sort'; }

# Emulated, an idle node needs a whole core, so the guests would starve each other. Their clocks all run at a quarter
# of the real rate, and the nodes keep their default timeouts.
boot_slowed() { LD_PRELOAD='/usr/$LIB/faketime/libfaketimeMT.so.1' FAKETIME='+0 x0.25' boot "$1"; }

# Adds a key to each space, and compares all that it has got so far.
compare() {
  local space key=step/$EPOCHREALTIME
  for space in default team; do
    kv put "$key" $space --space $space
    printf '%s\t%s\n' "$key" $space >> $space.tsv
    kv dump --prefix step/ --space $space | diff - $space.tsv
  done
  # A node that had lost its data would hide that by copying it from the others.
  on 3 'cmp identity /var/lib/recoverkv/identity && ! ls /var/lib/recoverkv | grep -E "retired|damaged"'
}

# The third node begins with the last release.
start_three() {
  local step
  for n in 1 2 3; do wait_for on $n true; done
  scp "$cache/release_0_7_0/$old" root@10.0.0.3:
  on 3 apt-get install -y "./$old"
  mapfile -t steps < <(commands "Start three nodes" | sed "1d; \$d; /node3.install/s/$new//")
  for step in "${steps[@]}"; do admin "$step"; done
  for n in 1 2 3; do serves $n; done
  wait_for recoverkv status
  [ "$(on 1 ps -o user:20= -p "$(pid_of 1)")" = recoverkv ]
  [ -z "$(on 1 ip route show default)" ]
  wait_for eval '[ "$(kv pool list | grep -cw up)" = 3 ]'
  kv space create team --quota 16MiB
  on 3 cp /var/lib/recoverkv/identity .
}

upgrade() {
  kv status --json | grep -F '"0.7.0'
  on 3 apt-get install -y "./$new"
  serves 3
  wait_for eval '[[ $(kv status --json) != *\"0.7.0* ]]'
  on 3 '/opt/recoverkv/bin/recoverkv --version && ls /opt/recoverkv/docker/monitoring && [ -z "$(dpkg -V recoverkv)" ]'
}

application() {
  mapfile -t steps < <(commands "Add an application" deploy 1)
  for step in "${steps[@]}"; do admin "$step"; done
  # The first call of an emulated node takes longer than etcdctl waits by default.
  ETCDCTL_COMMAND_TIMEOUT=2m ETCDCTL_DIAL_TIMEOUT=2m admin "$(commands "Add an application" deploy 2)"
  [ "$(kv get shop/greeting)" = hello ]
  (cd ~/cluster/prometheus && curl -fsS --cacert ../authority.pem --cert prometheus.pem --key prometheus.key \
    https://10.0.0.1:14061/metrics) | grep '^recoverkv_serving{} 1'
  kv backup backup.rkv --space default
}

renew() {
  local pid
  pid=$(pid_of 1)
  admin "$(commands "Renew the certificates")"
  serial() { { openssl s_client -connect 10.0.0.1:2379 < /dev/null || true; } | openssl x509 -noout -serial; }
  wait_for eval '[ "$(serial)" = "$(openssl x509 -noout -serial < ~/cluster/node1/node1.pem)" ]'
  [ "$(pid_of 1)" = "$pid" ]
}

crash() {
  on 3 systemctl kill -s KILL recoverkv
  wait_for on 3 '[ "$(systemctl show -P NRestarts recoverkv)" = 1 ]'
  serves 3
}

reboot_guest() {
  local id=/proc/sys/kernel/random/boot_id first
  first=$(on 3 cat $id)
  wait_for kv pool ok-to-stop node3
  on 3 systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot
  wait_for on 3 "[ \$(cat $id) != $first ]"
  serves 3
  on 3 journalctl -b -1 -u recoverkv -n 4 | grep 'Deactivated successfully'
}

respect_policy() {
  local pid
  pid=$(pid_of 3)
  printf '#!/bin/sh\nexit 101\n' | on 3 install /dev/stdin /usr/sbin/policy-rc.d
  on 3 "dpkg -i $new; rm /usr/sbin/policy-rc.d"
  [ "$(pid_of 3)" = "$pid" ]
}

remove_and_purge() {
  on 3 'apt-get remove -y recoverkv; ! pgrep -u recoverkv'
  files_of 3 > kept
  grep journal.db kept
  on 3 'apt-get purge -y recoverkv; [ -z "$(find /opt /usr /etc/systemd -iname "*recoverkv*")" ]'
  files_of 3 | diff - kept
  on 3 sh node3/install.sh "$new"
  serves 3
}

add_node() {
  wait_for on 4 true
  admin "$(commands "Add a node" | sed "s/$new/$(basename artifacts/*-linux-x64.tar.gz)/")"
  serves 4
}

for n in 1 2 3; do boot_slowed $n; done
after_each=compare
check "three nodes start, one of them from the package of 0.7.0" start_three
check "apt upgrades that node" upgrade
check "an application, the metrics and a backup work in the unit's sandbox" application
check "a node takes a renewed certificate without a restart" renew
check "systemd restarts a node after kill -9" crash
check "a reboot stops the node gracefully, and starts it" reboot_guest
check "the package respects policy-rc.d" respect_policy
boot_slowed 4
check "remove and purge leave only the data and the keys, from which the node continues" remove_and_purge
check "a fourth node joins, from the tarball" add_node
on 1 systemd-analyze security recoverkv | tail -n 1
