# The files are staged already, and rpmbuild must not strip or change them.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w3.gzdio

Name: netq-agent
# The epoch ranks every release above NVIDIA's package of the same name.
Epoch: 1
Version: @version@
Release: 1
Summary: Network telemetry agent and command-line client
License: @license@
AutoReqProv: no
Requires: glibc >= 2.28, libstdc++, systemd, iproute
Requires(post): /usr/sbin/useradd
Recommends: fping >= 5.0, logrotate, nftables, rsyslog, sudo
Conflicts: cumulus-netq, netq-apps

%description
The agent reports changes on a Linux switch or host to the telemetry servers.
The netq command queries the servers and configures the agent.

%install
cp -a %{staging}/. %{buildroot}

%post
if [ "$1" = 1 ]; then /usr/lib/netq/bin/manage-agent install; else /usr/lib/netq/bin/manage-agent upgrade; fi

%preun
if [ "$1" = 0 ]; then /usr/lib/netq/bin/manage-agent remove; fi

%postun
if [ -d /run/systemd/system ]; then systemctl daemon-reload; fi

%files
%defattr(-,root,root,-)
@files@
