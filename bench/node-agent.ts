import { execFile, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { until } from '../lab/util/until.ts'
import { resolvePaths } from '../src/base/platform/paths.ts'

export const HOST = 'leaf01'

/** Runs a real netq-agent on the agents' host for the duration of `run`, which receives its PID. */
export async function withNodeAgent(
  inside: readonly string[],
  folder: string,
  servers: readonly string[],
  run: (pid: number) => Promise<void>,
): Promise<void> {
  const paths = resolvePaths(join(folder, 'leaf01'))
  mkdirSync(join(paths.root, 'etc/netq'), { recursive: true })
  writeFileSync(
    paths.netqConfig,
    `netq-agent:\n  hostname: ${HOST}\n  servers:\n${servers.map((ip) => `    - ${ip}\n`).join('')}`,
  )
  const [command = '', ...argv] = [
    ...inside,
    process.execPath,
    join(import.meta.dirname, '../dist/netq-agent.js'),
  ]
  const child = spawn(command, argv, {
    stdio: 'ignore',
    env: { ...process.env, NETQ_ROOT: paths.root },
  })
  const exited = new Promise((resolve) => child.once('exit', resolve))
  try {
    await until(
      'the agent is connected',
      () => /"state":"connected"/.test(readFileSync(paths.agentStatus, 'utf8')),
      30_000,
    )
    await run(child.pid!)
  } finally {
    child.kill('SIGTERM')
    await exited
  }
}

/** Adds a port with this address to the agents' host. @returns a function that runs `ip -batch` there */
export async function addPort(inside: readonly string[], address: string, name = 'swp1') {
  const ip = createIpRunner(inside)
  await ip([
    `link add ${name} type veth peer name peer1`,
    'link set peer1 up',
    `link set ${name} up`,
    `addr add ${address} dev ${name}`,
  ])
  return ip
}

function createIpRunner(inside: readonly string[]): (lines: readonly string[]) => Promise<void> {
  return async (lines) => {
    const call = promisify(execFile)(inside[0]!, [...inside.slice(1), 'ip', '-batch', '-'])
    call.child.stdin!.end(`${lines.join('\n')}\n`)
    await call
  }
}
