#!/usr/bin/env bash
# The checks of install.sh and its units under a real systemd, in a container. recipes.sh starts this in new namespaces.
set -euo pipefail
here=$(dirname "$0") work=$1
. "$here/steps.sh"
tree=$work/machines/unit pki=/etc/old-store drop_in=/etc/systemd/system/recoverkv.service.d/own.conf

inside() {
  nsenter --all --target "$(pgrep -xo systemd)" env -i -C /root HOME=/root PATH=/usr/sbin:/usr/bin \
    bash -eo pipefail -c "$*"
}

# The container has this system's programs, and none of its services.
boot() {
  mkdir -p "$tree"/{usr,etc/systemd/system,root,opt,var/lib} "$tree".{usr,work}
  mount -t overlay overlay "$tree/usr" -o "lowerdir=/usr,upperdir=$tree.usr,workdir=$tree.work"
  mount -t tmpfs tmpfs /run
  cp -a /{bin,sbin,lib*} "$tree"
  cp -a /etc/{passwd,group,os-release,alternatives,pam.d} "$tree/etc"
  rm -r "$tree"/usr/lib/systemd/{system/*.wants,system-generators}
  # Without this file, the first boot enables every installed unit.
  touch "$tree/etc/machine-id"
  cp "$work"/*.deb "$tree/root"
  systemd-nspawn --quiet --directory "$tree" --register=no --keep-unit --private-network --console=passive \
    --link-journal=no --resolv-conf=off --boot systemd.unit=systemd-journald.service &
  wait_for inside systemctl is-active systemd-journald
  inside 'dpkg-deb -R *.deb package; cp -a package/usr/* package/lib /usr; package/DEBIAN/postinst configure'
}

renew() {
  inside "cd $pki; umask 077
    openssl req -config /dev/null -x509 -newkey rsa:2048 -nodes -subj /CN=$1 -addext subjectAltName=IP:127.0.0.1 \
      -keyout new.key -out new.crt
    mv new.key s.key; mv new.crt s.crt"
}
serves() { inside "{ openssl s_client -connect 127.0.0.1:2379 < /dev/null || true; } | grep '^subject=.*$1'"; }
pid() { inside systemctl show -P MainPID recoverkv; }
as_user() { echo "setpriv --reuid $1 --regid $1 --clear-groups"; }

prepare() {
  inside mkdir $pki
  renew first
  inside "chgrp nogroup $pki/s.key; chmod 640 $pki/s.key
    printf '%s\n' ETCD_NAME=m ETCD_{LISTEN,ADVERTISE}_CLIENT_URLS=https://127.0.0.1:2379 \
      ETCD_{LISTEN,INITIAL_ADVERTISE}_PEER_URLS=http://127.0.0.1:2380 ETCD_INITIAL_CLUSTER=m=http://127.0.0.1:2380 \
      ETCD_CERT_FILE=$pki/s.crt ETCD_KEY_FILE=$pki/s.key > m.env
    systemd-run --unit old-store -p EnvironmentFile=/root/m.env -p Type=notify etcd --data-dir /root/etcd
    recoverkv init cluster --from-etcd m.env
    sh cluster/m/install.sh
    [ ! -e /var/lib/recoverkv ] && ! systemctl is-active recoverkv"
}

restricted() {
  inside "printf '[Unit]\nConflicts=old-store.service\n[Service]\nInaccessiblePaths=$pki\n' > $drop_in"
  inside '! sh cluster/m/install.sh 2>&1' | grep $pki/s
  inside "rm $drop_in; systemctl is-active old-store; [ ! -e /var/lib/recoverkv ]"
  [ -z "$(inside systemctl --failed --no-legend)" ]
}

move() {
  inside "etcdctl --endpoints https://127.0.0.1:2379 --cacert $pki/s.crt snapshot save etcd.db
    recoverkv restore etcd.db restored --nodes m@127.0.0.1:2380
    cp -r restored/m /var/lib/recoverkv; systemctl stop old-store; sh cluster/m/install.sh"
  wait_for serves first
}

next_start() {
  inside systemctl stop recoverkv
  wait_for inside '! systemctl is-active recoverkv-etcd-files'
  inside "chmod 600 $pki/s.key; chown daemon: $pki; chmod 700 $pki; systemctl start recoverkv"
  wait_for serves first
  [ "$(inside systemctl show -P NRestarts recoverkv)" = 0 ]
  inside getfacl $pki/s.key | grep -x group::---
}

while_running() {
  local first
  first=$(pid)
  inside chmod 700 $pki
  renew second
  wait_for serves second
  inside sh cluster/m/install.sh
  [ "$(pid)" = "$first" ]
}

after_crash() {
  inside systemctl kill -s KILL recoverkv
  wait_for serves second
  renew third
  wait_for serves third
}

links() {
  inside "umask 077; mkdir /etc/{live,issued}; mv $pki/s.key /etc/issued; ln -s ../issued/s.key /etc/live
    echo text > /etc/unrelated; $(as_user daemon) ln -s /etc/unrelated $pki/s.key
    sh /etc/recoverkv/etcd-files.sh || true
    $(as_user recoverkv) test ! -r /etc/unrelated
    chmod 600 /etc/issued/s.key; ln -sf /etc/live/s.key $pki"
  wait_for inside "$(as_user recoverkv) test -r $pki/s.key"
  inside "chown -hR daemon $pki /etc/{live,issued}; chmod 600 /etc/issued/s.key"
  wait_for inside "$(as_user recoverkv) test -r $pki/s.key"
}

check "systemd boots" boot
check "install.sh checks the node beside etcd, and leaves no data directory" prepare
check "the check has the restrictions of a drop-in, but not its dependencies" restricted
check "the node takes etcd's place" move
check "it starts after a chmod and a chown, and the key's group regains no access" next_start
check "it takes a key that is renewed by a rename, and passes the check while it runs" while_running
check "it does so after a crash too" after_crash
check "a link is followed only to what its owner can read" links
