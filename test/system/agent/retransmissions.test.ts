import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { findNetworkBlocker } from '../../../lab/cluster/netns.ts'
import { skip } from '../../setup/skip.ts'

test('reports real loss and a black hole until their repair, but no dead, slow or outside host', () => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const argv = ['--net', process.execPath, join(import.meta.dirname, 'retransmissions-child.ts')]
  const { stdout, stderr, status } = spawnSync('unshare', argv, { encoding: 'utf8' })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  expect(JSON.parse(stdout)).toEqual(['10.0.0.1 10.0.0.3', '10.0.0.1 10.0.0.4', 'fd00::1 fd00::3'])
})
