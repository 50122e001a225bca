/** The scripts in /etc/lab of a Kubernetes node. They stand in for the kubelet and the CNI plugin. */
import { SERVER } from '../designs/server.ts'
import { ensureKubernetesProgram } from './programs.ts'

export const PROXY_MODES = ['iptables', 'nftables'] as const
export type ProxyMode = (typeof PROXY_MODES)[number]

export const POD_PORT = 8080

/** Answers each connection with the name of the pod. */
const POD_SERVER = `#!/usr/bin/perl
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => ${POD_PORT}, Listen => 128) or die $!;
while (my $client = $server->accept) { print $client $ARGV[0] }
`

/** Starts pod $1 with address $2, behind a veth and a host route, as Calico does. */
const START_POD = `#!/bin/sh -e
ip netns add $1
ip link add cali-$1 address ee:ee:ee:ee:ee:ee up type veth peer name eth0 netns $1
ip -n $1 -batch - <<END
link set eth0 up
address add $2/32 dev eth0
neighbor add 169.254.1.1 lladdr ee:ee:ee:ee:ee:ee dev eth0
route add default via 169.254.1.1 dev eth0 onlink
END
ip route add $2/32 dev cali-$1
ip netns exec $1 pod-server $1 </dev/null >/dev/null 2>&1 &
`

const STOP_POD = `#!/bin/sh -e
kill $(ip netns pids $1)
ip link delete cali-$1
ip netns delete $1
`

/** Without the last option, kube-proxy would set a sysctl of the whole machine. */
const buildProxyStartScript = (mode: ProxyMode) => `#!/bin/sh
env -i PATH=$PATH ${ensureKubernetesProgram('kube-proxy')} --kubeconfig /etc/lab/kubeconfig \\
  --proxy-mode ${mode} --cluster-cidr 10.244.0.0/16 --oom-score-adj 0 --conntrack-max-per-core 0 \\
  </dev/null >>/var/log/kube-proxy.log 2>&1 &
echo $! >/run/kube-proxy.pid
`

/** The rules stay. */
const STOP_PROXY = `#!/bin/sh -e
pid=$(cat /run/kube-proxy.pid)
kill -KILL $pid
while [ -e /proc/$pid ]; do sleep 0.1; done
`

/** Those of the chart's container. */
const CAPABILITIES = ['net_admin', 'net_raw', 'dac_override', 'chown', 'fowner', 'setuid', 'setgid', 'kill']

/** Runs the image's entry point on the image's files, with the capabilities of the chart's pod. */
const buildAgentScript = (image: string) => `#!/bin/sh -e
mkdir -p /run/agent/changes /run/agent/work /run/agent/root /var/lib/netq-agent
cd /run/agent
mount -t overlay overlay -o lowerdir=${image},upperdir=changes,workdir=work root
mkdir -p root/data root/host/run
mount --bind /var/lib/netq-agent root/data
mount --bind -o ro /run root/host/run
mount -t proc proc root/proc
mount --bind -o ro root/proc/sys root/proc/sys
mount --bind -o ro /sys root/sys
for device in null zero urandom; do touch root/dev/$device; mount --bind /dev/$device root/dev/$device; done
exec chroot root setpriv --no-new-privs --bounding-set -all,+${CAPABILITIES.join(',+')} \\
  env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \\
  NETQ_CONTAINER_ROLE=agent NETQ_SERVERS=${SERVER.address} netq-entrypoint
`

const START_AGENT = `#!/bin/sh
unshare --mount --pid --fork run-agent </dev/null >>/var/log/agent-pod.log 2>&1 &
`

/** @param image the directory with the files of the agent image */
export const buildNodePrograms = (mode: ProxyMode, image: string): Record<string, string> => ({
  'pod-server': POD_SERVER,
  'start-pod': START_POD,
  'stop-pod': STOP_POD,
  'start-kube-proxy': buildProxyStartScript(mode),
  'stop-kube-proxy': STOP_PROXY,
  'run-agent': buildAgentScript(image),
  'start-agent': START_AGENT,
})
