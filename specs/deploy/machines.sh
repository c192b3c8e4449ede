# Machines for check.sh. Each has its own network namespace, and its own writable copy of this system's directories.
# stand-ins/ replaces ssh, scp, sudo and systemctl; everything else, such as apt-get, is the real program.

start_network() {
  ip link add lan type bridge
  ip link set lan up
}

# Starts the machine 10.0.0.$1.
start_machine() {
  local disk=$work/machines/10.0.0.$1 pid directory
  mkdir -p "$disk"
  unshare --net --mount sleep infinity &
  pid=$!
  echo $pid > "$disk/pid"
  wait_for grep -qx sleep /proc/$pid/comm
  inside() { nsenter --target $pid --net --mount "$@"; }
  for directory in etc opt usr var; do
    mkdir "$disk/$directory"{,.work}
    inside mount -t overlay overlay "/$directory" \
      -o "lowerdir=/$directory,upperdir=$disk/$directory,workdir=$disk/$directory.work"
  done
  inside install "$here"/stand-ins/* /usr/bin
  inside rm -f /usr/sbin/policy-rc.d
  inside mount -t tmpfs -o mode=700 tmpfs /root
  inside mount -t tmpfs -o mode=755 tmpfs /run
  inside mkdir -p /run/systemd/system
  inside ln -s "$work/machines" /run/machines
  ip link add "port$1" master lan up type veth peer name eth0 netns $pid
  inside ip address add "10.0.0.$1/24" dev eth0
  inside ip link set eth0 up
  inside ip link set lo up
}

# Runs a shell command as root on the machine 10.0.0.$1.
on() { MACHINES=$work/machines "$here/stand-ins/ssh" "root@10.0.0.$1" "${@:2}"; }
