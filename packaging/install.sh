#!/bin/sh
# Installs the node of this bundle on this machine, checks it and starts it. Run it as root.
# Usage: install.sh [PACKAGE]    PACKAGE is the .deb or the .tar.gz of RecoverKV, unless that is installed already.
# On a machine that has this node, it replaces only the certificates and the archive's secrets, which the node reloads
# without a restart. A node that replaces a member of etcd starts only once it has its data.
set -eu
umask 022
bundle=$(dirname "$0")
etc=/etc/recoverkv data=/var/lib/recoverkv units=/etc/systemd/system program=/opt/recoverkv/bin/recoverkv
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
  '') [ -x $program ] || fail "RecoverKV is not installed: name its .deb or .tar.gz" ;;
  *.deb) DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o APT::Sandbox::User=root "$(realpath "$1")" ;;
  *.tar.gz)
    [ ! -e /opt/recoverkv/bin ] || fail "RecoverKV is installed already: leave out $1, or see docs/operate/upgrading.md"
    mkdir -p /opt/recoverkv
    chmod 755 /opt/recoverkv
    tar -xzf "$1" -C /opt/recoverkv --strip-components=1 --no-same-owner
    id recoverkv > /dev/null 2>&1 || useradd --system --user-group --no-create-home --home-dir /var/lib/recoverkv \
      --shell /usr/sbin/nologin recoverkv
    install -m 644 /opt/recoverkv/recoverkv.service $units/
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
  install -d -m 755 $units/recoverkv.service.d
  printf '[Service]\nReadWritePaths="-%s"\n' "$archive" > $units/recoverkv.service.d/archive.conf
fi

# An ACL leaves the owner and the group of etcd's files to etcd. A chmod or a new file voids it, so root sets it again
# before each start, and in a service beside the node. The node itself gets no privilege. `ls` then shows mode 640 for
# 600, but the file's group gains no access.
if [ -s "$bundle/etcd-files" ]; then
  while read -r file; do
    [ -f "$file" ] || fail "this machine lacks $file, which etcd's settings name"
  done < "$bundle/etcd-files"
  command -v setfacl > /dev/null \
    || echo "install.sh: install the package acl, or keep etcd's files readable for the user recoverkv yourself" >&2
  install -m 644 "$bundle/etcd-files" $etc
  cat > $etc/etcd-files.sh <<'END'
# Lets the user recoverkv read the files that etcd-files lists. Written by install.sh.
may() { setpriv --reuid "$1" --regid "$(id -g "$1")" --init-groups test "-$2" "$3"; }
# Other users may own parts of the path, and change them meanwhile. So it opens one part at a time, and follows a link
# only to what the link's owner can read.
grant() (
  rest=$1 owners= open=/proc/self/fd/3
  cd /
  while [ -n "$rest" ]; do
    name=${rest%%/*}
    rest=${rest#"$name"}
    rest=${rest#/}
    if [ -L "./$name" ]; then
      # After the pause, a link that was exchanged and put back has another change time.
      link=$(stat -c '%u %i %z' "./$name") && sleep 0.1 && rest=$(readlink "./$name")/$rest \
        && [ "$link" = "$(stat -c '%u %i %z' "./$name")" ] || exit
      owners="$owners ${link%% *}"
      case $rest in /*) cd / ;; esac
      continue
    fi
    path=$(realpath -s "./$name") right=r
    exec 3< "./$name"
    [ "$(readlink $open)" = "$path" ] || exit
    [ -f $open ] || { right=x; cd -P $open || exit; }
    for owner in $owners; do
      [ "$owner" = 0 ] || may "$owner" $right $open \
        || { echo "Not following $1: the user $owner owns a link in it, and has no access to $path" >&2; exit 1; }
    done
    may recoverkv $right $open && continue
    # Other entries are cut to their effective rights, or the new mask would give back what a chmod took.
    { getfacl -acp $open | sed '/^mask:/d; s/[rwx-]*\s*#effective://'; echo "user:recoverkv:$right"; } \
      | setfacl -M - $open && echo "Gave the user recoverkv access to $path"
  done
)
command -v setfacl > /dev/null || exit 0
while read -r file; do
  [ ! -f "$file" ] || may recoverkv r "$file" || grant "$file"
done < /etc/recoverkv/etcd-files
END
  mkdir -p $units/recoverkv.service.d
  printf '[Unit]\nWants=recoverkv-etcd-files.service\n[Service]\nExecStartPre=-+/bin/sh %s\n' $etc/etcd-files.sh \
    > $units/recoverkv.service.d/etcd-files.conf
  cat > $units/recoverkv-etcd-files.service <<END
[Unit]
Description=Access of the RecoverKV node to etcd's certificates
StopWhenUnneeded=true
[Service]
ExecStart=/bin/sh -c 'while sleep 2; do sh $etc/etcd-files.sh; done'
Restart=always
CapabilityBoundingSet=CAP_DAC_READ_SEARCH CAP_FOWNER CAP_FSETID CAP_SETGID CAP_SETUID
NoNewPrivileges=true
ProtectHome=true
RestrictAddressFamilies=AF_UNIX
END
  # The check names a file that remains unreadable.
  sh $etc/etcd-files.sh || true
fi
systemctl daemon-reload

# The check runs in a copy of the service, with its drop-ins but without its commands and dependencies.
check_node() (
  check="$program node --check --config $etc/node.conf"
  copy=/run/systemd/system/recoverkv-check.service log=/run/recoverkv-check.log
  # No empty directory may remain: `scp -r` would put the restored data one level too deep.
  created=$([ -e $data ] || echo $data)
  trap 'rm -f $copy $log; [ ! -d "$created" ] || rmdir $data' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  if [ ! -d /run/systemd/system ]; then
    install -d -o recoverkv -g recoverkv -m 700 $data && cd $data && runuser -u recoverkv -- $check
    exit
  fi
  service=$(systemctl cat recoverkv) || exit
  {
    printf '%s\n' "$service" | sed 's/^\s*\[\(Unit\|Install\)\]/[X-\1]/'
    printf '%s\n' '[Service]' Type=oneshot Restart=no RuntimeDirectoryPreserve=yes SuccessExitStatus= ExecStartPre= \
      ExecStart= ExecStartPost= ExecStop= ExecStopPost= "ExecStart=$check" \
      StandardOutput=file:$log StandardError=inherit
  } | install -m 600 /dev/stdin $copy
  systemctl daemon-reload
  systemctl --quiet start recoverkv-check && { cat $log; exit; }
  grep '' $log >&2 || echo "install.sh: see journalctl -u recoverkv-check" >&2
  systemctl reset-failed recoverkv-check
  exit 1
)
if [ -f "$bundle/etcd-files" ] && [ -e $data/identity ]; then
  systemctl --quiet is-active recoverkv || chown -hR recoverkv:recoverkv $data/
fi
help=$($program node --help)
case $help in
  *' --check '*) check_node || fail "$node has failed its check; correct the cause, and run this again" ;;
  *) echo "install.sh: $node is not checked, because the installed release has no node --check" >&2 ;;
esac
if [ -f "$bundle/etcd-files" ] && [ ! -e $data/identity ]; then
  echo "$node is installed, and not started. Copy its restored data to $data, and run this again."
  echo "To join a cluster that runs already: systemctl enable --now recoverkv"
  exit
fi
systemctl enable --now recoverkv
echo "$node is installed. Its log: journalctl -u recoverkv"
