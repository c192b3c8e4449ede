#!/usr/bin/env bash
# The checks of run.sh, which starts this in new namespaces. Prints "ok - ..." for each, and stops at the first failure.
set -euo pipefail
here=$(dirname "$0") work=$1 checkout=$2
. "$here/machines.sh"
. "$here/steps.sh"

pid_of() { on "$1" cat /run/recoverkv.pid; }
etcdctl_as() { admin "etcdctl --endpoints https://10.0.0.2:2379 --cacert ~/cluster/authority.pem" \
  "--cert ~/cluster/$1.pem --key ~/cluster/$1.key" "${@:2}"; }
refused() { local output; if output=$("$@" 2>&1); then return 1; fi; grep -i 'permission denied' <<< "$output"; }

# Adds a key to each space, and compares all that it has got so far.
compare_spaces() {
  local space key=step/$EPOCHREALTIME
  for space in default team-a team-b; do
    admin recoverkv put "$key" $space --space $space
    printf '%s\t%s\n' "$key" $space >> "$work/$space.tsv"
    admin recoverkv dump --prefix step/ --space $space | diff - "$work/$space.tsv"
  done
}

start_three() {
  mapfile -t steps < <(commands "Start three nodes")
  [ ${#steps[@]} -le 10 ]
  [ "${steps[0]}" = packaging/build.sh ]
  for step in "${steps[@]:1:${#steps[@]}-2}"; do admin "$step"; done
  wait_for admin "${steps[-1]}"
  wait_for alive 3
  [ "$(on 1 ps -o user:20= -p "$(pid_of 1)")" = recoverkv ]
  admin recoverkv auth status --json | grep '"enabled":true'
  refused etcdctl_as prometheus/prometheus get key
  admin ". /usr/share/bash-completion/completions/recoverkv; complete -p recoverkv"
}

spare_from_tarball() { add_spare_with_spaces 5 '*-linux-*.tar.gz'; }

add_application() {
  admin "$(commands "Add an application")"
  [ "$(admin recoverkv get shop/greeting)" = hello ]
  refused etcdctl_as billing put other value
}

scrape() {
  admin "cp -r ~/cluster/prometheus ~
    echo 'global: {scrape_interval: 1s}' >> ~/prometheus/prometheus.yaml
    echo 'rule_files: [/opt/recoverkv/docker/monitoring/alerts.yaml]' >> ~/prometheus/prometheus.yaml
    $work/prometheus --config.file ~/prometheus/prometheus.yaml --storage.tsdb.path ~/prometheus/data \
      --web.listen-address 127.0.0.1:9090 > ~/prometheus/log 2>&1 &"
  four_up() { admin "curl -s 127.0.0.1:9090/api/v1/query -d 'query=sum(up)'" | grep -F '"4"]'; }
  wait_for four_up
  admin curl -s 127.0.0.1:9090/api/v1/rules | grep -c RecoverKV
}

add_node() {
  admin "$(commands "Add a node")"
  four_members() { [ "$(admin recoverkv member list --json | grep -o '"role":"member"' | wc -l)" -eq 4 ]; }
  wait_for four_members
  wait_for alive 4
  [ "$(admin recoverkv get shop/greeting --contact 10.0.0.4)" = hello ]
}

renew() {
  serial() { admin "{ openssl s_client -connect 10.0.0.1:2379 < /dev/null || true; } | openssl x509 -noout -serial"; }
  local old pid
  old=$(serial) pid=$(pid_of 1)
  admin "$(commands "Renew the certificates")"
  renewed() { [[ $(serial) == serial=* && $(serial) != "$old" ]]; }
  wait_for renewed
  [ "$(pid_of 1)" = "$pid" ]
  alive 4
}

reinstall_and_purge() {
  local pid
  pid=$(pid_of 3)
  admin recoverkv pool ok-to-stop node3
  on 3 'dpkg -i *.deb'
  restarted() { [ "$(pid_of 3)" != "$pid" ]; }
  wait_for restarted
  node3_serves() { [ "$(admin recoverkv get shop/greeting --contact 10.0.0.3)" = hello ] && alive 4; }
  wait_for node3_serves
  wait_for admin recoverkv status node3
  on 3 'apt-get purge -y recoverkv && ! systemctl is-active recoverkv && [ ! -e /opt/recoverkv ]'
  on 3 'ls /etc/recoverkv/node.conf /var/lib/recoverkv/*'
  admin recoverkv put shop/greeting goodbye
}

start_network
for machine in 100 1 2 3 4 5; do start_machine $machine; done
check "at most ten commands start three nodes with TLS and authentication" start_three
after_each=compare_spaces
check "a spare starts from the tarball, and hosts key spaces" spare_from_tarball
check "an application reaches its own keys, and no others" add_application
check "Prometheus scrapes all nodes with the job, and loads the package's alert rules" scrape
check "a fourth node joins" add_node
check "a node takes a renewed certificate without a restart" renew
check "installing the package again restarts the node, and purging it keeps the data" reinstall_and_purge
