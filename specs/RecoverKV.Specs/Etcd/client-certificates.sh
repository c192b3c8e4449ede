#!/bin/bash
# Usage: client-certificates.sh URL
# Fills the current directory for ClientCertificatesSpec, and prints each client's name and who accepts it: both,
# neither, etcd or node. docs/operate/security.md lists the last two kinds. Nobody may fetch URL.
set -eu
url=$1
cat > ca.cnf <<END
[ca]
default_ca = own
[own]
database = index
new_certs_dir = .
rand_serial = yes
policy = names
[names]
commonName = optional
END
# With this, curl sends weak certificates too.
printf '%s\n' openssl_conf=a '[a]' ssl_conf=b '[b]' system_default=c '[c]' CipherString=DEFAULT@SECLEVEL=0 > weak.cnf

# [key=] [subject=] [sign=OPTIONS] [send=NAMES] issue NAME ISSUER [EXTENSION...], where the ISSUER - means self-signed
issue() {
  local name=$1 new=${key:-P-256} by="-cert $2.pem -keyfile $2.key" one
  [ "$2" != - ] || by="-selfsign -keyfile $name.key"
  [[ $new == rsa* || $new == ed* ]] || new="ec -pkeyopt ec_paramgen_curve:$new"
  [ $# = 2 ] || { printf '%s\n' "${@:3}" > extensions; by+=" -extfile extensions"; }
  : > index
  { openssl req -config /dev/null -newkey $new -nodes -keyout "$name.key" -subj "${subject:-/CN=$name}" -out request &&
    openssl ca -config ca.cnf -batch -notext -preserveDN -md sha256 -startdate 20200101000000Z -days 30 $by ${sign-} \
      -in request -out "$name.pem"; } 2> log || { cat log; exit 1; }
  for one in ${send-}; do cat "$one.pem" >> "$name.pem"; done
}
trust() { cat "$1.pem" >> trusted.pem; }
root() { issue "$1" - "${@:2}"; trust "$1"; }
client() { issue "${@:2}"; echo "$2 $1"; }
listed() { client "$@"; trust "$2"; }
# WHO NAME [EXTENSION...]: an ordinary client below such a root, or below such an intermediate CA
below_root() { root "$2-root" "${@:3}"; key='' sign='' client "$1" "root-$2" "$2-root" $usual; }
below_middle() { issue "$2-ca" ca "${@:3}"; key='' sign='' send=$2-ca client "$1" "middle-$2" "$2-ca" $usual; }

is_ca=basicConstraints=critical,CA:TRUE usual=extendedKeyUsage=clientAuth no_id=authorityKeyIdentifier=none
unknown=1.2.3.4=critical,ASN1:NULL expired='-enddate 20210101000000Z'
early='-startdate 20900101000000Z -enddate 20910101000000Z'

key=ed25519 issue server-ca - $is_ca
issue server server-ca subjectAltName=IP:127.0.0.1
root ca $is_ca
key=rsa:2048 root rsa-ca $is_ca
issue other - $is_ca
issue node ca subjectAltName=IP:127.0.0.1,URI:recoverkv://node/a

# The client's own certificate
client both plain ca $usual
client both version-1 ca
client both no-usage ca basicConstraints=CA:FALSE
client both any-usage ca extendedKeyUsage=anyExtendedKeyUsage
client both two-usages ca extendedKeyUsage=critical,serverAuth,clientAuth
client neither server-usage ca extendedKeyUsage=serverAuth
client neither unknown-usage ca extendedKeyUsage=1.2.3.4
client both no-signing ca keyUsage=critical,keyEncipherment
client both netscape-server ca nsCertType=server
client both itself-a-ca ca $is_ca
client both policy ca certificatePolicies=critical,1.2.3.4
client neither unknown-extension ca $unknown
subject=/O=example client both no-common-name ca $usual
sign=$expired client neither expired ca $usual
sign=$early client neither early ca $usual

# Algorithms
for one in P-384 P-521 ed25519 rsa:1024 rsa:2048; do key=$one client both "key-${one/:/-}" ca $usual; done
for one in P-224 secp256k1 ed448 rsa-pss; do key=$one client neither "key-${one/:/-}" ca $usual; done
for one in sha384 sha512; do sign="-md $one" client both $one rsa-ca $usual; done
for one in md5 sha1 sha224 sha3-256; do sign="-md $one" client neither $one rsa-ca $usual; done
pss='-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen'
sign=$pss:digest client both pss rsa-ca $usual
sign=$pss:max client node pss-long-salt rsa-ca $usual
sign="$pss:digest -md sha1" client node pss-sha1 rsa-ca $usual
key=ed25519 below_root both ed25519 $is_ca
key=rsa:1024 below_root both rsa-1024 $is_ca
key=P-224 below_root both P-224 $is_ca
key=secp256k1 below_middle neither secp256k1 $is_ca
sign='-md sha1' below_root both sha1 $is_ca
sign='-md sha1' below_middle neither sha1 $is_ca

# Other issuers
client neither self-signed - $usual
send=other client neither foreign other $usual
client neither of-server-ca server-ca $usual
subject=/CN=ca issue namesake - $is_ca
client neither of-namesake namesake $no_id
send='namesake ca' client neither with-namesake namesake $usual
send=plain client neither of-client plain $usual
send=other client both with-stray ca $usual

# Certificates that are in the file of the CAs
listed both listed other $usual
listed both listed-self-signed - $usual
sign='-md sha1' listed both listed-sha1 other $usual
sign=$expired listed neither listed-expired other $usual
listed neither listed-server other extendedKeyUsage=serverAuth
listed neither listed-unknown-extension other $unknown
subject=/CN=listed send=listed client neither like-listed other $usual
send=listed client neither of-listed listed $usual

# Equal names
subject=/CN=ca client etcd twin ca $usual $no_id
subject=/CN=ca client both twin-with-id ca $usual authorityKeyIdentifier=keyid:always
subject=/CN=ca listed both twin-listed ca $usual $no_id
subject=/CN=ca client neither twin-self-signed - $usual $no_id
client both no-id ca $usual $no_id
client etcd wrong-id ca $usual 2.5.29.35=DER:3003800101
for one in old new; do subject=/CN=rotated root $one $is_ca; client both of-$one $one $usual $no_id; done

# What a CA needs
for below in below_root below_middle; do
  $below both plain $is_ca
  $below both any-usage $is_ca extendedKeyUsage=anyExtendedKeyUsage
  $below neither server-usage $is_ca extendedKeyUsage=serverAuth
  $below neither no-ca basicConstraints=CA:FALSE
  $below neither no-constraints keyUsage=keyCertSign
  $below neither no-signing $is_ca keyUsage=digitalSignature
  $below neither unknown-extension $is_ca $unknown
  sign=$expired $below neither expired $is_ca
  sign=$early $below neither early $is_ca
done
below_root both version-1
below_middle neither version-1

# Longer chains
issue lower plain-ca $is_ca
send='ca plain-ca lower' client both unordered lower $usual
client neither incomplete lower "authorityInfoAccess=caIssuers;URI:$url"
client both revocation-urls ca "crlDistributionPoints=URI:$url" "authorityInfoAccess=OCSP;URI:$url"
root short $is_ca,pathlen:0
issue excess short $is_ca
send=excess client neither too-long excess $usual
issue anchor other $is_ca; trust anchor
client both of-anchor anchor $usual
send='anchor other' client both with-root anchor $usual
subject=/CN=anchor issue sibling other $is_ca
send='sibling other' client neither with-sibling sibling $usual
client neither of-sibling sibling $usual $no_id
issue survivor expired-root $is_ca; trust survivor
client both of-survivor survivor $usual
send='survivor expired-root' client etcd with-expired-root survivor $usual

# Name constraints
root bound $is_ca 'nameConstraints=critical,permitted;DNS:good.test'
client both permitted bound subjectAltName=DNS:a.good.test
client neither not-permitted bound subjectAltName=DNS:a.bad.test
subject=/CN=a.bad.test client etcd common-name-not-permitted bound $usual
below_root node directory $is_ca 'nameConstraints=critical,excluded;dirName:name' '[name]' O=bad
