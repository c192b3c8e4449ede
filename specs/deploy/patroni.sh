#!/usr/bin/env bash
# The checks of patroni.md. recipes.sh starts this in new namespaces.
set -euo pipefail
here=$(dirname "$0") work=$1 checkout=$2
. "$here/recipe-steps.sh"

patronictl() { on 1 patronictl -c /etc/patroni/config.yml "$@"; }
leader() { patronictl list -f tsv | awk -F'\t' '$4 == "Leader" {print substr($2, 3)}'; }
all_run() { [ "$(patronictl list -f tsv | grep -cE '(Leader|Replica)\s(running|streaming)')" -eq 3 ]; }
sql() { admin psql -h "10.0.0.$1" -U postgres -At -v ON_ERROR_STOP=1 "${@:2}"; }

start_patroni() {
  for i in 1 2 3; do
    on $i 'cat >> /etc/default/etcd' <<END
ETCD_NAME="db$i"
ETCD_LISTEN_PEER_URLS="http://10.0.0.$i:2380"
ETCD_LISTEN_CLIENT_URLS="http://10.0.0.$i:2379,http://127.0.0.1:2379"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://10.0.0.$i:2380"
ETCD_ADVERTISE_CLIENT_URLS="http://10.0.0.$i:2379"
ETCD_INITIAL_CLUSTER="db1=http://10.0.0.1:2380,db2=http://10.0.0.2:2380,db3=http://10.0.0.3:2380"
ETCD_AUTO_COMPACTION_RETENTION="1"
END
    on $i 'cat > /etc/patroni/config.yml' <<END
scope: demo
name: db$i
etcd3: {hosts: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"]}
restapi: {listen: "10.0.0.$i:8008", connect_address: "10.0.0.$i:8008"}
bootstrap:
  dcs: {postgresql: {use_pg_rewind: true}}
  initdb: [data-checksums, no-sync]
  pg_hba: [host all all 10.0.0.0/24 trust, host replication all 10.0.0.0/24 trust]
postgresql:
  listen: 10.0.0.$i:5432
  connect_address: 10.0.0.$i:5432
  data_dir: /var/lib/postgresql/demo
  bin_dir: $(dirname /usr/lib/postgresql/*/bin/postgres | tail -n 1)
  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
watchdog: {mode: "off"}
END
    on $i "rm -rf /var/lib/etcd/default && install -d -o postgres /run/postgresql && systemctl start etcd"
  done
  for i in 1 2 3; do
    on $i 'cd /; setsid --fork runuser -u postgres patroni /etc/patroni/config.yml < /dev/null &> /var/log/patroni.log'
  done
  wait_for all_run
  sql "$(leader)" -c "'create table log (id serial)'"
}

prepare() { follow Prepare patroni; }

# Follows the heading $1 and resumes, while one connection inserts rows. A switchover then needs the new store.
under_load() {
  local primary other rows
  primary=$(leader) other=$((primary % 3 + 1))
  touch "$work/writing"
  while [ -e "$work/writing" ]; do echo "insert into log default values returning id;"; sleep 0.05; done \
    | sql "$primary" -q >> "$work/acknowledged" &
  follow "$1" patroni
  follow Resume patroni
  rm "$work/writing"
  wait $!
  [ "$(leader)" = "$primary" ]
  patronictl switchover --master "db$primary" --candidate "db$other" --force
  has_switched() { [ "$(leader)" = "$other" ] && all_run; }
  wait_for has_switched
  sql "$other" -c "'select id from log order by id'" | diff - "$work/acknowledged"
  rows=$(wc -l < "$work/acknowledged")
  [ "$rows" -gt 100 ]
}

move() {
  under_load Move
  alive 3
  [ "$(admin recoverkv get /service/demo/leader)" = "db$(leader)" ]
}

move_back() {
  under_load "Move back"
  for i in 1 2 3; do on $i '! systemctl is-active recoverkv'; done
}

start_machines db
check "Patroni runs on three members of etcd" start_patroni
check "the preparation succeeds" prepare
check "PostgreSQL serves throughout the move, and a switchover follows" move
check "and throughout the move back" move_back
