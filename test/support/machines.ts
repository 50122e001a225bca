import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { afterEach, expect } from 'vitest'
import type { CommandTarget, Machine } from '../../lab/machines/machine.ts'

const folder = join(import.meta.dirname, '../../dist/deb')
const hostArch: string = process.arch === 'arm64' ? 'arm64' : 'amd64'

/** Returns the path of a package built by `npm run deb`, or of one in another directory. */
export function packageFile(
  name: 'netq-agent' | 'netq-ts' | 'netq-downloads',
  built = folder,
  arch = hostArch,
): string {
  const file = readdirSync(built).find((one) => one.startsWith(`${name}_`) && one.endsWith(`_${arch}.deb`))
  if (!file) throw new Error(`there is no package ${name} in ${built}: npm run deb`)
  return join(built, file)
}

/**
 * Returns a copy of a package without compression, which takes 4 s off each installation. The test of the
 * packages also installs the files as they are built.
 */
export function ensureUncompressed(file: string): string {
  const copy = join(`${dirname(file)}-uncompressed`, basename(file))
  if ((statSync(copy, { throwIfNoEntry: false })?.mtimeMs ?? 0) > statSync(file).mtimeMs) return copy
  const staging = `${copy}.${process.pid}`
  mkdirSync(dirname(copy), { recursive: true })
  try {
    execFileSync('dpkg-deb', ['--raw-extract', file, staging])
    execFileSync('dpkg-deb', ['--root-owner-group', '-Znone', '--build', staging, `${staging}.new`])
    renameSync(`${staging}.new`, copy)
  } finally {
    rmSync(staging, { recursive: true, force: true })
  }
  return copy
}

/** Installs the server or node packages and adds the operator to the netq group. */
export async function installOn(machine: Machine, kind: 'server' | 'node', built?: string): Promise<void> {
  const names = kind === 'node' ? (['netq-agent'] as const) : (['netq-agent', 'netq-ts'] as const)
  await machine.install(
    names.map((name) => ensureUncompressed(packageFile(name, built))),
    'dpkg',
  )
  expect(await machine.system('adduser', 'cumulus', 'netq')).toMatchObject({ status: 0 })
}

/** Returns the journal lines of netq's units with priority error or higher. */
export async function readLoggedErrors(machine: CommandTarget): Promise<string> {
  const units = ['--unit=netq*', '--unit=cts-*']
  const { out, err, status } = await machine.system(
    ...['journalctl', '--quiet', '--priority=err', '--output=cat', ...units],
  )
  expect({ err, status }).toEqual({ err: '', status: 0 })
  return out
}

/** Commands whose output is saved, by file name. */
const SAVED_OUTPUTS: Readonly<Record<string, readonly string[]>> = {
  journal: ['journalctl', '--no-pager', '--output=short-precise', '--no-hostname'],
  redis: ['cat', '/var/log/cts/cts-redis.log'],
  sentinel: ['cat', '/var/log/cts/cts-sentinel.log'],
  servers: ['netq', 'config', 'ts', 'show', 'server', 'config'],
  history: ['netq', 'config', 'ts', 'show', 'history'],
  units: ['systemctl', 'list-units', '--all', '--no-pager', 'netq*', 'cts*'],
}

/** After a failed test, saves the machines' logs and prints their directory. */
export function saveLogsOnFailure(machines: () => readonly CommandTarget[]): void {
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return
    // Outside the run's temporary directory, which is removed at the end.
    const folder = mkdtempSync('/var/tmp/netq-machines-')
    const on = machines().filter((machine) => machine.on)
    for (const machine of on) {
      for (const [name, argv] of Object.entries(SAVED_OUTPUTS)) {
        const { out, err } = await machine.system(...argv)
        writeFileSync(join(folder, `${machine.name}.${name}`), out + err)
      }
    }
    process.stderr.write(`"${task.name}" failed: the logs of its machines are in ${folder}\n`)
  })
}
