# Refuses an upgrade that would split the cluster, or after which a configuration file would not load. Both
# packages do so, because dpkg goes on to the second when the first has failed. Once either is unpacked, the
# other must follow. `preinst check` only runs this check.
is_installed() {
	installed=$(dpkg-query --show --showformat '${db:Status-Status} ${Version}' "$1" 2>/dev/null) &&
		[ "${installed%% *}" != config-files ] && [ "${installed%% *}" != not-installed ] &&
		dpkg --compare-versions "${installed#* }" "$2" 1:0.6.0~
}

# NVIDIA's package has the same name, and no Node.
if { [ "$1" = upgrade ] || [ "$1" = check ]; } && [ -x /usr/lib/netq/node ] &&
	is_installed netq-agent lt && ! is_installed netq-ts ge; then
	if is_installed netq-ts lt; then role=server; else role=node; fi
	/usr/lib/netq/node --input-type=module - $role <<'END_OF_PROGRAM'
@program@
END_OF_PROGRAM
fi
