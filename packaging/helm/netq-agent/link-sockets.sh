#!/bin/sh
# Keeps hard links to the control sockets of FRR, BIRD, Calico and lldpd in a directory of their own, which is
# all that the agent gets of the node's /run. A mount of a socket or its directory would not survive a restart
# of the daemon. This script connects to nothing, and takes no input from the agent or the network.
# Usage: link-sockets.sh <run directory> <name of the directory in it> once|follow
set -eu
cd "$1"
links=$2

# The owner of a daemon's directory must not lead the script elsewhere.
is_directory() { [ -d "$1" ] && [ ! -h "$1" ]; }
is_socket() { [ -S "$1" ] && [ ! -h "$1" ]; }

link_socket() {
	is_socket "$1" && [ ! "$1" -ef "$links/$1" ] || return 0
	# The rename leaves no moment without a link.
	if ln -fPT "$1" "$links/.new" && mv -fT "$links/.new" "$links/$1"; then return; fi
	# The daemon may have stopped meanwhile.
	is_socket "$1" || return 0
	echo "Cannot link /run/$1, so the agent would not see its daemon. To run without, set hostDaemons=false." >&2
	exit 1
}

# link_directory <directory> <suffix of its sockets>
link_directory() {
	is_directory "$1" || return 0
	[ -d "$links/$1" ] || mkdir -p "$links/$1"
	for socket in "$1"/*."$2"; do link_socket "$socket"; done
}

update_links() {
	for link in "$links"/*/*/* "$links"/*/* "$links"/*; do
		[ ! -e "$link" ] || [ -e "${link#"$links"/}" ] || rm -rf "$link"
	done
	link_socket lldpd.socket
	link_directory bird ctl
	link_directory calico ctl
	# Each pathspace of FRR has a subdirectory.
	for directory in frr frr/*; do link_directory "$directory" vty; done
}

# A link bypasses the permissions of the daemon's own directory.
chmod 700 "$links"
trap 'exit 0' TERM
update_links
while [ "$3" = follow ]; do
	sleep 1
	update_links
done
