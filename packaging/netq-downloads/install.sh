#!/bin/sh
# Installs or upgrades netq-agent from a telemetry server, and enrolls it. `netq setup node` prints the line
# that verifies and runs this file. The token comes on standard input, and only shell builtins handle it.
# Usage: install.sh <address> <public key pin>
set -eu
PATH=/usr/sbin:/usr/bin:/sbin:/bin
VERSION=@version@
CHECKSUMS='@checksums@'
STATE=/var/lib/netq
WAIT_SECONDS=60
MIRROR_SECONDS=30
PROGRESS_SECONDS=10
# Each is a package, and a program or file that shows that it is installed.
OPTIONAL='fping:fping lldpd:lldpd nftables:nft logrotate:logrotate rsyslog:rsyslogd sudo:sudo less:less
bash-completion:/usr/share/bash-completion/bash_completion'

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

# The status of a hung agent still says connected.
is_reporting() {
	netq config show server json >status 2>/dev/null && grep -q '"state": "connected"' status &&
		sed 's/ .*//; s/.*/"master": "&"/' servers | grep -qFf - status &&
		! netq config show server | grep -q 'may be hung'
}

select_package() {
	[ ! -e /usr/lib/netq/cts-auth.js ] || refuse 'this is a telemetry server, which has its own agent'
	case $(uname -m) in
	x86_64) arch=amd64 ;;
	aarch64) arch=arm64 ;;
	*) refuse "there is no agent for $(uname -m). Poll this node as a device instead" ;;
	esac
	[ -d /run/systemd/system ] || refuse 'this node does not run systemd. Use the agent image instead'
	glibc=$(getconf GNU_LIBC_VERSION 2>/dev/null | cut -d. -f2)
	[ "${glibc:-0}" -ge 28 ] || refuse 'the agent needs glibc 2.28 or later. Use the agent image instead'
	if [ -e /usr/lib/netq/installed-files ]; then
		format=tar.gz
	elif has rpm && { rpm --quiet -q glibc || rpm --quiet -q netq-agent; }; then
		format=rpm
	elif has apt-get; then
		format=deb
	else
		format=tar.gz
	fi
	package=netq-agent_${VERSION}_$arch.$format
	checksum=$(echo "$CHECKSUMS" | grep " $package\$") || refuse "the server has no $package"
}

# The reply is `valid` or `invalid`, then a line for each server: its address, or `-`, and its fingerprint.
check_token() {
	echo "Checking the token with $address."
	printf %s "$token" | fetch --max-time 30 --data-binary @- --output reply "$url/enrollment" ||
		refuse "$address could not check the token. On the server, run: netq status"
	sed "s/^- /$address /" reply | grep -Ex '[0-9a-f.:]+( [0-9A-F:]{95})?' >servers ||
		refuse "$address sent an invalid reply"
	cut -s -d' ' -f2 servers >fingerprints
	is_enrolled=false
	# An agent that is stopped or broken keeps its servers, port and VRF, and can be upgraded too.
	if grep -qsFf fingerprints $STATE/agent/known_servers && netq config show server json >status 2>/dev/null &&
		sed 's/ .*//; s/.*/"&"/' servers | grep -qFf - status && ! grep -q '"state": "refused"' status; then
		is_enrolled=true
	elif [ "$(head -n1 reply)" != valid ]; then
		refuse 'the token has expired or was deleted. For a new line, run on the server: netq setup node'
	fi
}

install_package() {
	installed=$(/usr/lib/netq/node /usr/lib/netq/netq.cjs --version 2>/dev/null | cut -d' ' -f2)
	# An installation that was interrupted is repeated.
	if [ $format = deb ] && ! dpkg -s netq-agent 2>/dev/null | grep -q '^Status: .* installed$'; then installed=; fi
	if [ "$(printf '%s\n' "$installed" $VERSION | sort -V | tail -n1)" = "$installed" ]; then
		echo "netq-agent $installed is installed."
		return
	fi
	echo "Downloading $package."
	run_logged fetch --speed-time 60 --output "$package" "$url/$package" ||
		refuse "cannot download $package: $(cat log)"
	echo "$checksum" | sha256sum --check --status || refuse "$package does not match its checksum"
	installer=$format
	[ $format != deb ] || download_with_apt
	if [ $format = rpm ] && has dnf; then download_with_dnf; fi
	echo "Installing $package."
	run_logged unpack || fail "the installation failed. Fix this, and run the line again:
$(tail -n 15 log)"
}

# By default, apt retries a mirror that does not answer for minutes.
APT_OPTIONS='--yes -o DPkg::Lock::Timeout=120 -o Dpkg::Options::=--force-confold
-o Acquire::Retries=0 -o Acquire::http::Timeout=10'

# Only the download has a deadline, because an interrupted dpkg would need a repair.
# shellcheck disable=SC2086
download_with_apt() {
	echo "Asking the package mirror for optional packages, for at most $MIRROR_SECONDS s."
	# This waits for another apt's lock, which must not count as the mirror's time.
	run_logged apt-get check $APT_OPTIONS || true
	recommends=
	run_logged timeout $MIRROR_SECONDS apt-get install $APT_OPTIONS --download-only "./$package" && return
	recommends=--no-install-recommends
	echo 'The mirror did not deliver them. Continuing without.'
}

DNF_OPTIONS='--assumeyes --setopt=timeout=10 --setopt=retries=1'

# rpm installs neither dependencies nor recommendations, but needs no mirror.
# shellcheck disable=SC2086
download_with_dnf() {
	echo "Asking the package mirror for dependencies and optional packages, for at most $MIRROR_SECONDS s."
	if run_logged timeout $MIRROR_SECONDS dnf install $DNF_OPTIONS --downloadonly "./$package"; then
		installer=dnf
	else
		echo "dnf did not deliver them. Continuing without. $(tail -n 1 log)"
	fi
}

unpack() {
	# shellcheck disable=SC2086
	case $installer in
	deb) DEBIAN_FRONTEND=noninteractive apt-get install $APT_OPTIONS --no-remove $recommends "./$package" ;;
	dnf) dnf install $DNF_OPTIONS "./$package" ;;
	rpm) rpm --upgrade "$package" ;;
	*) tar -xzf "$package" && sh "netq-agent-$VERSION/install" ;;
	esac
}

report_skipped() {
	skipped=
	for entry in $OPTIONAL; do
		has "${entry#*:}" || [ -e "/${entry#*:}" ] || skipped="$skipped ${entry%%:*}"
	done
	[ -n "$skipped" ] || return 0
	echo "Skipped these optional packages, which you can install at any time:$skipped"
	has fping || echo '  Without fping, this node sends no probes.'
	has lldpd || echo "  Without lldpd, netq does not know this node's cables."
}

# pin <user> <file>: the agent and netqd then trust only these servers at their addresses, even at first contact.
pin() {
	# shellcheck disable=SC2016
	grep ' ' servers | runuser -u "$1" -- sh -c 'cat >"$0.new" && mv "$0.new" "$0"' "$2"
}

save_token() (umask 077 && echo "$token" >$STATE/agent/token)

enroll() {
	echo 'Enrolling the agent.'
	systemctl start netqd.service netq-agent.service
	pin root $STATE/agent/known_servers
	pin netqd $STATE/netqd/known_servers
	save_token
	# A shell in the management VRF has reached the server through it.
	vrf=$(ip vrf identify 2>/dev/null) || vrf=
	# shellcheck disable=SC2046
	netq config add server $(cut -d' ' -f1 servers) ${vrf:+vrf "$vrf"} >log 2>&1 || fail "$(cat log)"
	systemctl restart netq-agent.service
}

wait_until_fresh() {
	echo "Waiting for the agent to report, for at most $WAIT_SECONDS s."
	deadline=$(($(date +%s) + WAIT_SECONDS))
	# The server accepts or refuses the first heartbeat just after the agent has connected.
	until is_reporting && sleep 1 && is_reporting; do
		if [ "$(date +%s)" -ge $deadline ]; then
			netq config show server >&2 || true
			fail "the agent is installed, but does not report, for the reason above. It keeps trying."
		fi
		sleep 1
	done
	echo "$(uname -n): Fresh"
}

[ $# = 2 ] || refuse 'run the line that `netq setup node` prints'
if [ "$(id -u)" != 0 ]; then
	has sudo || refuse 'run the line as root'
	exec sudo sh "$0" "$@"
fi
address=$1 key=$2
case $address in
*:*) url="https://[$address]:9443/download" ;;
*) url=https://$address:9443/download ;;
esac
read -r token || true
umask 022
directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT
cd "$directory"
select_package
check_token
install_package
report_skipped
if ! $is_enrolled; then
	enroll
elif ! is_reporting; then
	[ "$(head -n1 reply)" != valid ] || save_token
	systemctl restart netq-agent.service
fi
wait_until_fresh
