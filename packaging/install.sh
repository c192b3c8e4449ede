#!/bin/sh
# Installs the node of this bundle on this machine and starts it. Run it as root.
# Usage: install.sh [PACKAGE]    PACKAGE is the .deb or the .tar.gz of RecoverKV, unless that is installed already.
# On a machine that has this node, it replaces only the certificates and the archive's secrets, which the node reloads
# without a restart. A node that replaces a member of etcd starts only once it has its data.
set -eu
bundle=$(dirname "$0")
etc=/etc/recoverkv
fail() { echo "install.sh: $1" >&2; exit 1; }

# The second line of a certificate holds its random serial number.
has_first_ca() { grep -qF -e "$(sed -n 2p "$1")" "$2"; }

[ "$(id -u)" -eq 0 ] || fail "run this as root"
[ $# -le 1 ] || fail "expected one package, got $#"
key=$(cd "$bundle" && echo *.key)
node=${key%.key}
for file in node.conf authority.pem "$node.pem" "$node.key"; do
  [ -f "$bundle/$file" ] || fail "the bundle $bundle has no $file"
done
if [ -e $etc/node.conf ]; then
  [ -e "$etc/$node.pem" ] || fail "this machine has another node than $node: see $etc/node.conf"
  has_first_ca $etc/authority.pem "$bundle/authority.pem" || has_first_ca "$bundle/authority.pem" $etc/authority.pem \
    || fail "this machine has a node of another cluster: $etc/authority.pem is a different CA"
fi

case ${1-} in
  '') [ -x /opt/recoverkv/bin/recoverkv ] || fail "RecoverKV is not installed: name its .deb or .tar.gz" ;;
  *.deb) DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o APT::Sandbox::User=root "$(realpath "$1")" ;;
  *.tar.gz)
    [ ! -e /opt/recoverkv/bin ] || fail "RecoverKV is installed already: leave out $1, or see docs/operate/upgrading.md"
    mkdir -p /opt/recoverkv
    chmod 755 /opt/recoverkv
    tar -xzf "$1" -C /opt/recoverkv --strip-components=1 --no-same-owner
    id recoverkv > /dev/null 2>&1 || useradd --system --user-group --no-create-home --home-dir /var/lib/recoverkv \
      --shell /usr/sbin/nologin recoverkv
    install -m 644 /opt/recoverkv/recoverkv.service /etc/systemd/system/
    ln -sf /opt/recoverkv/bin/recoverkv /usr/local/bin/
    ;;
  *) fail "expected a .deb or a .tar.gz, got $1" ;;
esac

install -d -m 755 $etc
install -g recoverkv -m 640 "$bundle/authority.pem" "$bundle/$node.pem" "$bundle/$node.key" $etc
for file in archive.keys archive.credentials; do
  # The numbered backup keeps a key that only this machine has.
  [ ! -f "$bundle/$file" ] || install -C --backup=numbered -g recoverkv -m 640 "$bundle/$file" $etc
done
if [ ! -e $etc/node.conf ]; then
  install -g recoverkv -m 640 "$bundle/node.conf" $etc
elif ! cmp -s "$bundle/node.conf" $etc/node.conf; then
  echo "install.sh: keeping $etc/node.conf, which differs from the bundle's; to replace it, delete it first" >&2
fi
# The unit lets the node write only its data directory.
archive=$(sed -n 's|^recoverkv\.archive\.url = "\(/.*\)"$|\1|p' $etc/node.conf | sed 's/%/%%/g')
if [ -n "$archive" ]; then
  install -d -m 755 /etc/systemd/system/recoverkv.service.d
  printf '[Service]\nReadWritePaths="-%s"\n' "$archive" > /etc/systemd/system/recoverkv.service.d/archive.conf
fi
systemctl daemon-reload

# An ACL leaves the owner and the group of etcd's files to etcd, and outlasts a renewal that writes them in place.
grant() {
  runuser -u recoverkv -- test "-$1" "$2" && return
  command -v setfacl > /dev/null || fail "the user recoverkv cannot read $2; install the package acl, or grant that"
  setfacl -m "u:recoverkv:$1" "$2"
}
let_read() {
  [ "$(dirname "$2")" = / ] || let_read x "$(dirname "$2")"
  grant "$1" "$2"
}
if [ -f "$bundle/etcd-files" ]; then
  while read -r file; do
    [ -f "$file" ] || fail "this machine lacks $file, which etcd's settings name"
    let_read r "$(realpath "$file")"
    let_read r "$file"
  done < "$bundle/etcd-files"
  if [ ! -e /var/lib/recoverkv/identity ]; then
    echo "$node is installed, and not started. Copy its restored data to /var/lib/recoverkv, and run this again."
    echo "To join a cluster that runs already: systemctl enable --now recoverkv"
    exit
  fi
  systemctl --quiet is-active recoverkv || chown -hR recoverkv:recoverkv /var/lib/recoverkv/
fi
systemctl enable --now recoverkv
echo "$node is installed. Its log: journalctl -u recoverkv"
