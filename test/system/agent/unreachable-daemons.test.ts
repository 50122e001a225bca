import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { beforeEach, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { skip } from '../../setup/skip.ts'

const CHILD = join(import.meta.dirname, 'missing-programs-child.ts')
const ROUTING_TABLES = ['bgp', 'ospf', 'vrrp']
const DOCKER_TABLES = ['docker-container', 'docker-network', 'docker-service', 'docker-summary']
const HOST_TABLES = ['services', 'ntp', 'containerd', ...DOCKER_TABLES]
const LISTEN = "a = socket(AF_INET6); a.bind(('::', 179)); a.listen()"
/** The listener closes, so only a connection to the port remains. */
const CONNECT =
  "a = create_server(('127.0.0.1', 179)); b = create_connection(('127.0.0.1', 179)); c = a.accept(); a.close()"
/** Answers every command as a BIRD without protocols does. */
const BIRD = `os.mkdir('/run/bird'); bird = create_server('/run/bird/bird.ctl', family=AF_UNIX)
def serve(client):
    client.send(b'0001 BIRD 2.0.12 ready.\\n')
    for _ in client.makefile(): client.send(b'2002-Name Proto Table State Since Info\\n0000 \\n')
def accept():
    while True: Thread(target=serve, args=(bird.accept()[0],), daemon=True).start()
Thread(target=accept, daemon=True).start()`

beforeEach(() => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) skip(blocker)
})

/** Runs the real collectors in new namespaces with an empty /run, while a Python script holds its sockets. */
function collect(tables: readonly string[], sockets: string, variables = {}) {
  const setup = `set -e; mount -t tmpfs none /run; ip link set lo up
    for name in chronyc ntpq ctr lldpcli; do if path=$(command -v $name); then mount --bind /dev/null "$path"; fi; done
    exec "$@"`
  const imports = 'import os, subprocess, sys\nfrom socket import *\nfrom threading import Thread'
  const python = ['python3', '-c', `${imports}\n${sockets}\nsys.exit(subprocess.call(sys.argv[1:]))`]
  const argv = ['--net', '--mount', 'sh', '-c', setup, 'sh', ...python, process.execPath, CHILD, ...tables]
  const output = execFileSync('unshare', argv, { encoding: 'utf8', env: { ...process.env, ...variables } })
  const { unseen, unreadable } = JSON.parse(output)
  expect(unreadable).toEqual({})
  return unseen
}

it('reports no gap on a node without daemons', () => {
  const others = "a = create_server(('127.0.0.1', 180)); b = socket(AF_INET, SOCK_RAW, 1)"
  expect(collect([...ROUTING_TABLES, ...HOST_TABLES, 'lldp'], others)).toEqual({})
})

it('reports the routing daemons whose control sockets are out of reach', () => {
  const raw = 'b = socket(AF_INET6, SOCK_RAW, 89); c = socket(AF_INET, SOCK_RAW, 112)'
  expect(collect(ROUTING_TABLES, `${LISTEN}; ${raw}`)).toEqual({
    bgp: ['bgp'],
    ospf: ['ospf'],
    vrrp: ['vrrp'],
  })
})

it('reports a BGP speaker that does not listen', () => {
  expect(collect(ROUTING_TABLES, CONNECT)).toEqual({ bgp: ['bgp'] })
})

it('takes a daemon that answers for the one that has the port', () => {
  expect(collect(['bgp'], `${LISTEN}\n${BIRD}`)).toEqual({})
})

it("reports what the agent's image cannot see of its host", () => {
  expect(collect([...HOST_TABLES, 'lldp'], '', { NETQ_CONTAINER_ROLE: 'agent' })).toEqual({
    ...Object.fromEntries(HOST_TABLES.map((name) => [name, ['host']])),
    lldp: ['host-sockets'],
  })
  expect(collect(HOST_TABLES, '', { NETQ_CONTAINER_ROLE: 'server' })).toEqual({})
})
