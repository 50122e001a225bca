import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { pinServers } from '../../../../src/app/container/server-list.ts'
import { parseContainerSettings } from '../../../../src/app/container/settings.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'

const toFingerprint = (byte) => Array(32).fill(byte).join(':')
const toPin = (byte) => `fd00::5 ${toFingerprint(byte)}\n`

it("pins a server by its canonical address, and keeps the cluster's update until the variable changes", () => {
  const root = mkdtempSync(join(tmpdir(), 'pins-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const paths = resolvePaths(root)
  const start = (NETQ_FINGERPRINTS) => {
    const settings = parseContainerSettings('agent', { NETQ_SERVERS: 'FD00:0::5', NETQ_FINGERPRINTS })
    pinServers(settings, paths, join(root, 'applied'))
    return [paths.agentServers, paths.knownServers].map((path) => readFileSync(path, 'utf8'))
  }
  expect(start(toFingerprint('aa'))).toEqual([toPin('AA'), toPin('AA')])
  writeFileSync(paths.agentServers, toPin('BB'))
  rmSync(paths.knownServers)
  expect(start(toFingerprint('AA'))).toEqual([toPin('BB'), toPin('AA')])
  expect(start(toFingerprint('CC'))).toEqual([toPin('CC'), toPin('CC')])
  expect(start('')).toEqual([toPin('CC'), toPin('CC')])
})
