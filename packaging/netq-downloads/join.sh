#!/bin/sh
# Installs a telemetry server from another one, and joins it to the cluster. `netq setup join` prints the line
# that verifies and runs this file. The token comes on standard input, and only shell builtins handle it.
# Usage: join.sh <address of the other server> <public key pin> <address of this machine>
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
VERSION=@version@
CHECKSUMS='@checksums@'
DOWNLOADS=usr/share/netq/downloads
WAIT_SECONDS=90
MIRROR_SECONDS=300
PROGRESS_SECONDS=10
# By default, apt retries a mirror that does not answer for minutes.
APT_OPTIONS='--yes -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold
-o Acquire::Retries=0 -o Acquire::http::Timeout=10'

fail() {
	echo "netq: $*" >&2
	exit 1
}
refuse() { fail "$*. Nothing was changed."; }
has() { command -v "$1" >/dev/null; }
# The agent uses no proxy either. The package manager still uses that of the shell.
fetch() {
	curl --fail --silent --show-error --globoff --noproxy '*' --insecure --pinnedpubkey "$key" \
		--connect-timeout 10 "$@"
}
is_member() { grep -Eqs '"formed": *true' /etc/cts/cluster.json; }

# run_logged <command>...: writes the output to `log`, and shows its last line while the command is slow.
run_logged() {
	: >log
	(
		seconds=0
		while sleep 1 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
			seconds=$((seconds + 1))
			[ $((seconds % PROGRESS_SECONDS)) != 0 ] ||
				printf '  Still working after %s s. %s\n' $seconds "$(tail -n 1 log | tr -d '\r')"
		done
	) &
	ticker=$!
	result=0
	"$@" >>log 2>&1 || result=$?
	kill $ticker 2>/dev/null || true
	return $result
}

check_machine() {
	if ! has apt-get || [ ! -d /run/systemd/system ]; then
		refuse 'this line needs Debian with systemd. Elsewhere, start a server and run: netq config ts add server'
	fi
	arch=$(dpkg --print-architecture)
	echo "$CHECKSUMS" | grep -q " netq-ts_${VERSION}_$arch.deb\$" ||
		refuse "$address has no server package for $arch. Install one by hand, and run: netq config ts add server"
	# Behind NAT, the announced address is not a local one.
	if ! ip -o address | grep -qF " $self/" && ! grep -Eqs "^NETQ_ADDRESS=[\"']?$self[\"']?\$" /etc/default/netq-ts; then
		refuse "this line is for $self, which is not an address of this machine"
	fi
	! is_member || refuse 'this server is already a member of a cluster. To see it: netq config ts show server'
	installed=$(dpkg-query --show --showformat '${Version}' netq-agent 2>/dev/null || true)
	dpkg --compare-versions "$installed" le 1:$VERSION ||
		refuse "this machine has netq ${installed#*:}, and $address has only $VERSION. Upgrade that server first"
	name=$(sed -n '1s/ .*//;1p' /var/lib/netq/node-identity 2>/dev/null || uname -n)
}

# A server that is in use refuses to join. Ask it before anything is installed, or the token spent.
# shellcheck disable=SC2046
ask_local_server() {
	set -- netq config ts add server $(cut -d' ' -f1 servers) dry-run
	! "$@" json 2>/dev/null | grep -q '"unformable"' || fail "$("$@" 2>&1)"
}

# present_token [<fingerprint>]: checks the token, or with this server's fingerprint spends it. The reply is
# `valid` and a line for each server, with its fingerprint if known, or else the reason for the refusal.
present_token() {
	agent=-
	[ ! -s /var/lib/netq/agent/secret ] || agent=$(tr -d '\n' </var/lib/netq/agent/secret | sha1sum | cut -d' ' -f1)
	printf '%s %s %s %s' "${token:--}" "$name" "$agent" "${1:-}" |
		fetch --max-time 60 --data-binary @- --output reply "$url/join" ||
		fail "$address could not check the token. On that server, run: netq status"
	[ "$(head -n1 reply)" = valid ] || fail "$(tr -cd '[:print:]' <reply)"
	grep -Ex '[0-9a-f.:]+( [0-9A-F:]{95})?' reply >servers || fail "$address sent an invalid reply."
}

# A package cannot contain itself, so netq-downloads is put together again from its files. This server can then
# install nodes and replace servers when the first one is gone.
download_packages() {
	echo "Downloading netq $VERSION from $address."
	mkdir -p downloads/DEBIAN downloads/$DOWNLOADS
	for file in $(echo "$CHECKSUMS" | sed 's/.* //'); do
		run_logged fetch --speed-time 60 --output "downloads/$DOWNLOADS/$file" "$url/$file" ||
			refuse "cannot download $file: $(cat log)"
	done
	echo "$CHECKSUMS" | (cd downloads/$DOWNLOADS && sha256sum --check --quiet) >log 2>&1 ||
		refuse "a file does not match its checksum: $(head -n1 log)"
	install -m 644 "$script" downloads/$DOWNLOADS/join.sh
	cp downloads/$DOWNLOADS/control downloads/DEBIAN/control
	dpkg-deb --root-owner-group -Znone --build downloads netq-downloads.deb >log 2>&1 || refuse "$(cat log)"
	mv downloads/$DOWNLOADS/netq-agent_${VERSION}_"$arch".deb downloads/$DOWNLOADS/netq-ts_${VERSION}_"$arch".deb .
	rm -r downloads
}

# Only the download has a deadline, because an interrupted dpkg would need a repair.
# shellcheck disable=SC2086
download_dependencies() { run_logged timeout $MIRROR_SECONDS apt-get install $APT_OPTIONS --download-only "$@" ./*.deb; }

# shellcheck disable=SC2086
install_packages() {
	export DEBIAN_FRONTEND=noninteractive
	echo 'Asking the package mirror for Redis and the other dependencies.'
	# The package lists of a new machine are often missing or outdated.
	run_logged timeout $MIRROR_SECONDS apt-get update $APT_OPTIONS || true
	recommends=
	download_dependencies || recommends=--no-install-recommends
	[ -z "$recommends" ] || download_dependencies $recommends || refuse "apt-get cannot get the dependencies:
$(tail -n 15 log)"
	echo "Installing netq $VERSION."
	run_logged apt-get install $APT_OPTIONS --no-remove $recommends ./*.deb ||
		fail "the installation failed. Fix this, and run the line again:
$(tail -n 15 log)"
	has influxd || echo 'Skipped influxdb. Until you install it, this server keeps no interface statistics.'
	has fping || echo 'Skipped fping. Until you install it, this server sends no probes.'
	# This user already has root, and needs the group to log in to the console.
	[ "${SUDO_USER:-root}" = root ] || adduser --quiet "$SUDO_USER" netq >/dev/null
	run_logged systemctl start netq-appliance.service cts-auth.service || fail "the server does not start: $(cat log)"
}

join_cluster() {
	echo "Joining as $self."
	present_token "$(openssl x509 -in /etc/cts/identity.crt -noout -fingerprint -sha256 | cut -d= -f2)"
	pins=$(sed -n 's/\(.*\) \(.*\)/{"server":"\1","fingerprint":"\2"}/p' servers | paste -sd,)
	invited=$(grep -v ' ' servers | grep -vxF "$self" | sed 's/.*/"&"/' | paste -sd,)
	curl --fail --silent --show-error --noproxy '*' --unix-socket /run/cts/cts-auth-admin.sock --output /dev/null \
		--header 'content-type: application/json' --data "{\"pins\":[$pins],\"invited\":[$invited]}" \
		http://localhost/v1/setup/pins ||
		fail "cannot pin the certificates of the cluster. For a new line, run on $address: netq setup join $self"
	# shellcheck disable=SC2046
	run_logged netq config ts add server $(cut -d' ' -f1 servers) || fail "$(cat log)"
}

is_reporting() {
	netq config show server json >status 2>/dev/null && grep -q '"state": "connected"' status &&
		sed 's/ .*//; s/.*/"master": "&"/' servers | grep -qFf - status
}

wait_until_fresh() {
	deadline=$(($(date +%s) + WAIT_SECONDS))
	until is_reporting; do
		if [ "$(date +%s)" -ge $deadline ]; then
			netq config show server >&2 || true
			fail 'the server has joined, but its agent does not report, for the reason above. It keeps trying.'
		fi
		sleep 1
	done
	echo "$name: Fresh"
}

[ $# = 3 ] || refuse 'run the line that `netq setup join` prints'
if [ "$(id -u)" != 0 ]; then
	has sudo || refuse 'run the line as root'
	exec sudo sh "$0" "$@"
fi
address=$1 key=$2 self=$3 script=$(realpath "$0")
case $address in
*:*) url="https://[$address]:9443/download" ;;
*) url=https://$address:9443/download ;;
esac
read -r token || true
umask 022
# The packages are too large for a /tmp in memory.
directory=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
check_machine
present_token
ask_local_server
download_packages
install_packages
join_cluster
if is_member; then
	tail -n 1 log
	wait_until_fresh
else
	others=$(sed -n 's/^Now run the same command on \(.*\), in any order.*/\1/p' log)
	echo "$name is ready. The cluster forms as soon as ${others:-the other server} has run its own line."
fi
