import { spawnSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { KeepalivedParser, keepalivedSource } from '../../../src/collect/linux/routing/keepalived.ts'
import { skip } from '../../setup/skip.ts'

/** The service is enabled. The fake daemon is a script of that name, which reports its start and waits. */
const SETUP = `set -e
mount -t tmpfs tmpfs /etc
mount -t tmpfs tmpfs /run
cd /run
ip link set lo up
mkdir -p /etc/keepalived /etc/systemd/system/multi-user.target.wants
ln -s unit /etc/systemd/system/multi-user.target.wants/keepalived.service
config='vrrp_instance %s {\\ninterface lo\\nvirtual_router_id 7\\nvirtual_ipaddress { 192.0.2.1 }\\n}\\n'
printf "$config" main >/etc/keepalived/keepalived.conf
printf "$config" other >/etc/other.conf
sed 's/^vrrp_instance.*/@main vrrp_instance first {\\n@^main vrrp_instance second {/' /etc/other.conf >/etc/ids.conf
mkfifo started never
printf '#!/bin/sh\\necho >started\\nread _ <never\\n' >keepalived
chmod +x keepalived`

it.each([
  ['./keepalived -p /run/other.pid', 'main backup'],
  ['./keepalived -p /run/other.pid -nf /etc/other.conf', 'other backup'],
  ['echo 9999 >keepalived.pid; ./keepalived -p /run/other.pid', 'main backup'],
  ['echo 9999 >keepalived.pid; ./keepalived -p /run/other.pid -f /etc/other.conf', 'main stopped'],
  ['./keepalived -f /etc/ids.conf -i main', 'first backup'],
  ['./keepalived -nimain -f /etc/ids.conf', 'first backup'],
  ['./keepalived --config-id=main -f /etc/ids.conf', 'first backup'],
  ['./keepalived -f /etc/ids.conf -i spare', 'second backup'],
  ['unshare --net ./keepalived', 'main stopped'],
  ['unshare --pid --fork ./keepalived', 'main stopped'],
])('after `%s`, reports %s', (start, expected) => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const script = `${SETUP}\n${start} &\nread _ <started\nexec "$@"`
  const namespaces = ['--net', '--mount', '--pid', '--mount-proc', '--kill-child']
  const argv = [...namespaces, 'sh', '-c', script, 'sh', ...keepalivedSource.argv]
  const { stdout, stderr } = spawnSync('unshare', argv, {
    encoding: 'utf8',
    timeout: 20_000,
    killSignal: 'SIGKILL',
  })
  expect(stderr).toBe('')
  expect(new KeepalivedParser().parse(stdout).map(({ name, state }) => `${name} ${state}`)).toEqual([
    expected,
  ])
})
