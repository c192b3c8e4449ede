#!/usr/bin/env bash
# The checks of kubeadm.md. recipes.sh starts this in new namespaces. MEGABYTES is the size of the objects (100).
set -euo pipefail
here=$(dirname "$0") work=$1 checkout=$2
. "$here/recipe-steps.sh"
pki=/etc/kubernetes/pki

objects() { admin /usr/bin/python3 "$here/objects.py" "$@"; }

start_control_plane() {
  for i in 1 2 3; do
    on $i "install $work/bin/{etcd,etcdctl,etcdutl,kubeadm,kube-apiserver} /usr/local/bin
      install $here/kubelet.py /usr/local/bin/kubelet
      ln -s kubelet /usr/local/bin/crictl
      ip route add default via 10.0.0.100
      rm -rf /var/lib/etcd"
    on $i 'cat > kubeadm.yaml' <<END
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: 10.0.0.$i}
nodeRegistration: {name: cp$i, criSocket: "unix:///run/containerd/containerd.sock"}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v1.34.0
etcd:
  local:
    imageTag: 3.5.16-0
    extraArgs:
      - {name: initial-cluster, value: "cp1=https://10.0.0.1:2380,cp2=https://10.0.0.2:2380,cp3=https://10.0.0.3:2380"}
END
    [ $i = 1 ] || on 1 "tar -cP $pki/{ca,front-proxy-ca,etcd/ca,sa}.*" | on $i tar -xP
    on $i 'set -e; for phase in "certs all" "etcd local" "control-plane apiserver" "kubeconfig super-admin"; do
        kubeadm init phase $phase --config kubeadm.yaml
      done
      cp /etc/kubernetes/manifests/kube-apiserver.yaml original.yaml
      setsid --fork kubelet < /dev/null > /var/log/kubelet.log 2>&1'
  done
  on 1 cat /etc/kubernetes/super-admin.conf | admin 'cat > kubeconfig'
  objects ready
  objects fill "${MEGABYTES:-100}"
}

prepare() {
  follow Prepare kubeadm
  for i in 1 2 3; do on $i '! systemctl is-active recoverkv'; done
}

# Follows the heading $1 under a writer at each API server.
under_load() {
  objects write &
  wait_for admin test -e writing
  follow "$1" kubeadm
  objects ready
  admin rm writing
  wait $!
  objects compare >> "$work/figures"
  for i in 1 2 3; do on $i cmp original.yaml /etc/kubernetes/manifests/kube-apiserver.yaml; done
}

move() {
  [ "$({ commands Prepare kubeadm; commands Move kubeadm; } | grep -c '^\(for\|ssh\|recoverkv\)')" -le 6 ]
  under_load Move
  wait_for alive 3
  for i in 1 2 3; do
    on $i '[ -z "$(crictl ps -q --name "^etcd$")" ]'
    for path in $(on $i "sed -n 's/^ *path: \(\/[a-z]*z\)$/\1/p' etcd.yaml") /health; do
      on $i curl -f "127.0.0.1:2381$path"
    done
    on $i curl -s 127.0.0.1:2381/metrics | grep -x 'etcd_server_has_leader 1'
  done
}

renew() {
  serial() { admin "{ openssl s_client -connect 10.0.0.1:2379 < /dev/null || true; } | openssl x509 -noout -serial"; }
  local old
  old=$(serial)
  on 1 "set -e; $(commands Afterwards kubeadm)"
  renewed() { [[ $(serial) == serial=* && $(serial) != "$old" ]]; }
  wait_for renewed
  { on 1 "sed '/^etcd:/,\$d' kubeadm.yaml"; block yaml kubeadm; } | on 1 'cat > external.yaml'
  on 1 "kubeadm config validate --config external.yaml && kubeadm init phase etcd local --config external.yaml &&
    [ ! -e /etc/kubernetes/manifests/etcd.yaml ] &&
    kubeadm certs renew etcd-server --config external.yaml | grep MISSING"
}

rebuild() {
  on 3 'systemctl stop recoverkv && rm -r /var/lib/recoverkv && systemctl start recoverkv'
  wait_for alive 3
  objects ready
}

move_back() {
  under_load "Move back"
  for i in 1 2 3; do on $i '! systemctl is-active recoverkv && crictl ps -q --name "^etcd$" | grep .'; done
}

start_machines cp
check "kubeadm's three stacked members and API servers run" start_control_plane
check "the preparation starts no node" prepare
check "six commands move the objects, with the API servers' flags and etcd's probes, and lose no write" move
check "kubeadm renews the certificate of etcd's port, and accepts the external store" renew
check "a node that has lost its data joins again" rebuild
check "the move back loses no write" move_back
cat "$work/figures"
