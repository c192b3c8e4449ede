#!/usr/bin/env bash
# The checks of proxies.md. recipes.sh starts this in new namespaces.
set -euo pipefail
here=$(dirname "$0") work=$1 checkout=$2
. "$here/recipe-steps.sh"

start_cluster() {
  admin 'recoverkv init ~/cluster node1@10.0.0.1 node2@10.0.0.2 node3@10.0.0.3 --make-default
    for i in 1 2 3; do scp -r ~/cluster/node$i *.deb root@node$i: && ssh root@node$i sh node$i/install.sh *.deb; done'
  wait_for alive 3
  admin 'echo secret | recoverkv user add app --role root
    recoverkv certs ~/cluster --client nginx --node proxy@127.0.0.1
    cp ~/cluster/{authority.pem,nginx.*,proxy.*} /etc/nginx
    cp ~/cluster/authority.pem /etc/haproxy'
}

# Each node needs 3 s to reach its peers, so a call that waits for a starting node takes longer than `callers` allows.
restart_each() {
  local peers
  for i in 1 2 3; do
    peers="10.0.0.$((i % 3 + 1)) 10.0.0.$(((i + 1) % 3 + 1))"
    admin recoverkv pool ok-to-stop node$i
    on $i "set -e; systemctl stop recoverkv; for peer in $peers; do ip route add prohibit \$peer; done
      systemctl start recoverkv; sleep 3; for peer in $peers; do ip route delete prohibit \$peer; done"
    wait_for admin recoverkv status node$i
    sleep 2
  done
}

# through NAME COMMAND OPTION...: restarts the nodes while Go clients with these options call the proxy.
through() {
  block "$1" proxies | admin "cat > $1.conf"
  admin "$2"
  admin "$work/bin/callers -until stop ${*:3}" >> "$work/figures" &
  wait_for admin test -e stop.ready
  restart_each
  admin touch stop
  wait $!
  admin "rm stop*; kill \$(cat /run/$1.pid)"
}

haproxy() { through haproxy 'haproxy -D -f haproxy.conf -p /run/haproxy.pid' -name HAProxy -cert cluster/admin/admin; }
nginx() { through nginx 'nginx -c ~/nginx.conf -g "pid /run/nginx.pid;"' -name nginx -user app:secret -may-fail; }

start_machines node
check "three nodes run with TLS and users" start_cluster
check "behind HAProxy, a rolling restart stalls and fails no call" haproxy
check "behind nginx, a rolling restart stalls no call" nginx
cat "$work/figures"
