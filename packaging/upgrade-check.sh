# Refuses an upgrade that would split the cluster. Both packages do so, because dpkg goes on to the second when
# the first has failed. Once either is unpacked, the other must follow. `preinst check` only runs this check.
predates_tls_only() {
	installed=$(dpkg-query --show --showformat '${db:Status-Status} ${Version}' "$1" 2>/dev/null) &&
		[ "${installed% *}" != config-files ] && dpkg --compare-versions "${installed#* }" lt-nl 1:0.6.0~
}

if { [ "$1" = upgrade ] || [ "$1" = check ]; } && predates_tls_only netq-ts && predates_tls_only netq-agent; then
	/usr/lib/netq/node --input-type=module <<'END_OF_PROGRAM'
@program@
END_OF_PROGRAM
fi
